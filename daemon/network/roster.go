package network

import (
	"net/netip"
	"slices"

	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
)

// roster holds the values that follow from the objects of all members. Each step needs them, and few steps change them.
type roster struct {
	// objects has nil for a member without an object. entries has the same order, and says nothing about reachability.
	objects []*lifecycle.Object
	entries []service.Machine
	// aliasRange is the range of new aliases.
	aliasRange netip.Prefix
	// peers lists the addresses at which the cluster's peers answer, sorted. It is replaced, and never modified.
	peers []netip.Addr
	// readers lists those that any machine admits to its metrics.
	readers policy.Readers
}

// update computes the roster again, unless the objects are the same. An object that has changed is a new one.
func (r *roster) update(objects []*lifecycle.Object) {
	if r.entries != nil && slices.Equal(objects, r.objects) {
		return
	}
	*r = roster{objects: objects, entries: make([]service.Machine, len(objects))}

	var present []*lifecycle.Object
	var addresses []netip.Addr
	for i, o := range objects {
		if o == nil {
			continue
		}

		present, r.entries[i] = append(present, o), machine.Entry(o, false)
		if a := r.entries[i].Address; a.IsValid() {
			addresses = append(addresses, a)
		}
		if a, err := netip.ParseAddr(o.Select("status.address").String("status.address")); err == nil {
			r.peers = append(r.peers, a)
		}
	}

	r.readers = readersOf(present)
	r.aliasRange = alias.Range(present)
	aliases := netstack.MachineAliases(r.aliasRange, addresses)
	for i := range r.entries {
		r.entries[i].Alias = aliases[r.entries[i].Address]
	}

	r.peers = append(r.peers, addresses...)
	slices.SortFunc(r.peers, netip.Addr.Compare)
	r.peers = slices.Compact(r.peers) // machines behind one NAT may share an address
}
