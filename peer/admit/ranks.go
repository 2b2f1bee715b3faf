package admit

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
)

// Demotion returns the ID of the machine with a name, or the reason why it can't be demoted now.
func Demotion(c *peer.Core, name string) (crdt.MachineID, *api.Error) {
	machines := c.Members()
	i := slices.IndexFunc(machines, func(m peer.MemberInfo) bool { return m.Name == name })
	if i < 0 {
		return crdt.MachineID{}, api.Errorf(api.NotFound, "this cluster has no machine %q; list them with `peer machine ls`", name)
	}

	id := machines[i].ID
	canTakeOver := func(m peer.MemberInfo) bool { return m.ID != id && m.Alive && m.Voter && c.Trust().IsManager(m.ID) }
	switch {
	case !c.Trust().IsManager(id):
		return id, api.Errorf(api.AlreadyExists, "%s is a member already", name)
	case !machines[i].Alive:
		return id, api.Errorf(api.MachineSilent, "machine %s is silent, and only the machine itself can sign its demotion; "+
			"bring it back, or run `peer machine remove %[1]s`", name)
	case len(c.Trust().Managers()) == 1:
		return id, api.Errorf(api.Invalid, "%s is the cluster's last manager; add another manager first", name)
	case !slices.ContainsFunc(machines, canTakeOver):
		return id, api.Errorf(api.NoMajority, "no other manager is alive and a voter; try again when `peer machine ls -o wide` shows one")
	}
	return id, volume.CheckNoSyncOn(c.Cluster(nil), name, "the rank manager")
}

// minManagers is the smallest number of voters of which one may fail.
const minManagers = 3

// DemotionWarnings names the pods of a machine whose role only works on managers, and says if few managers remain.
func DemotionWarnings(c *peer.Core, machine string) (warnings []string) {
	for _, seen := range c.List("Pod") {
		role := seen.Object.Fields.String(pod.FieldAccess)
		writes := role == pod.AccessOperator || role == pod.AccessClusterAdmin
		if writes && !seen.Object.Deleted && seen.Kind.MachineOf(seen.Object) == machine {
			warnings = append(warnings, fmt.Sprintf("%s has the role %s, and can't change anything until it has moved to a manager; "+
				"see `peer why %[1]s`", seen.Object.Key, role))
		}
	}
	if left := len(c.Trust().Managers()) - 1; left < minManagers {
		warnings = append(warnings, fmt.Sprintf("the cluster's managers are down to %d, so none of them may fail; add another", left))
	}
	return warnings
}
