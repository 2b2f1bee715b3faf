package metrics

import (
	"cmp"
	"net/netip"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/kinds/site/routing"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/peer"
)

// readers says who may read at a machine's port. The zero value refuses all.
type readers struct {
	machine.Metrics
	// inside holds the addresses from which pods may arrive: their own, and those of the cluster's machines.
	inside routing.Ranges
}

// readersOf returns the readers of a machine's port.
func readersOf(c *peer.Core, name string) (r readers) {
	o, exists := c.Cluster(nil).Object(api.Key{Kind: "Machine", Name: name})
	if !exists {
		return readers{}
	}
	if r.Metrics, _ = machine.MetricsOf(o.Fields); r.Ranges != nil {
		id := c.Trust().Cluster()
		r.inside = insideOf(netstack.ClusterPrefix(id[:]), o, machines(c))
	}
	return r
}

// insideOf returns the addresses from which pods may arrive at one of a cluster's machines.
func insideOf(cluster netip.Prefix, self *lifecycle.Object, all []*lifecycle.Object) routing.Ranges {
	inside := routing.Ranges{cluster, netstack.PodIPv4Range(), alias.Range(all)}
	if lan, err := netip.ParsePrefix(self.Select("status.lan").String("status.lan")); err == nil {
		inside = append(inside, lan)
	}

	for _, m := range all {
		// The spec comes first, since a member may report a reader's address as its own.
		address := cmp.Or(m.Fields.String("spec.address"), m.Select("status.address").String("status.address"))
		if a, err := netip.ParseAddr(address); err == nil {
			inside = append(inside, single(a.Unmap()))
		}
	}
	return inside
}

func single(a netip.Addr) netip.Prefix { return netip.PrefixFrom(a, a.BitLen()) }

// admit reports whether a client may read. owner is the owner of its address in the cluster's network, or zero. synced is false while
// owners may be missing.
//
// A range admits no address that may be a pod's, since it can hold the pods of all namespaces. Only the address itself does.
func (r readers) admit(from netip.Addr, owner service.Owner, synced bool) bool {
	switch {
	case owner.Pod != nil:
		return slices.Contains(r.Namespaces, owner.Pod.Namespace)
	case !synced || owner != (service.Owner{}) || r.inside.Contains(from):
		return slices.Contains(r.Ranges, single(from))
	}
	return r.Ranges.Contains(from)
}
