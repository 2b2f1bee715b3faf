package login

import (
	"slices"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
)

// Entrances returns where users can reach the cluster. own are the addresses of the machine self, and fronts those that all places
// can dial.
func Entrances(trust *identity.Snapshot, self crdt.MachineID, own, fronts []string, addressesOf func(crdt.MachineID) []string) []string {
	var managers, members [][]string
	for _, m := range trust.Members() {
		switch {
		case m.ID == self:
		case m.Member:
			members = append(members, addressesOf(m.ID))
		default:
			managers = append(managers, addressesOf(m.ID))
		}
	}
	return orderEntrances(own, fronts, managers, members)
}

// orderEntrances puts the most useful addresses first, since a credential keeps only a few: this machine's best, the fronts, which
// all places can dial, and one of each manager. The members come last; they pass connections on.
func orderEntrances(own, fronts []string, managers, members [][]string) (list []string) {
	add := func(addresses []string) {
		for _, address := range addresses {
			if !slices.Contains(list, address) {
				list = append(list, address)
			}
		}
	}

	add(own[:min(len(own), 1)])
	add(fronts)
	for _, addresses := range managers {
		add(addresses[:min(len(addresses), 1)])
	}
	add(slices.Concat(own, slices.Concat(managers...), slices.Concat(members...)))
	return list
}

// RelayTargets returns the managers to which a member passes people on, the living ones first. The order is stable, so that a person's
// next command usually finds the changes of the last one.
func RelayTargets(trust *identity.Snapshot, alive map[crdt.MachineID]bool) []crdt.MachineID {
	var living, silent []crdt.MachineID
	for _, m := range trust.Managers() {
		if alive[m.ID] {
			living = append(living, m.ID)
		} else {
			silent = append(silent, m.ID)
		}
	}
	return append(living, silent...)
}
