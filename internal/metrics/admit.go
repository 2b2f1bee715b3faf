package metrics

import (
	"net/netip"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/peer"
)

// readers says who may read at a machine's port. The zero value admits nobody.
type readers struct {
	machine.Metrics
	// machines holds the addresses at which the cluster's machines reach each other.
	machines []netip.Addr
}

// readersOf returns the readers of a machine's port.
func readersOf(c *peer.Core, name string) (r readers) {
	o, exists := c.Cluster(nil).Object(api.Key{Kind: "Machine", Name: name})
	if !exists {
		return readers{}
	}
	if r.Metrics, _ = machine.MetricsOf(o.Fields); r.Ranges == nil {
		return r
	}

	for _, m := range machines(c) {
		if a, err := netip.ParseAddr(m.Select("status.address").String("status.address")); err == nil {
			r.machines = append(r.machines, a.Unmap())
		}
	}
	return r
}

// admit reports whether a client may read. owner is the owner of its address in the cluster's network, or zero.
//
// A range admits no pod, since a LAN's prefix can hold the pods of all namespaces. Nor does it admit a machine, under whose address
// its pods arrive by IPv4.
func (r readers) admit(from netip.Addr, owner service.Owner) bool {
	switch {
	case owner.Pod != nil:
		return slices.Contains(r.Namespaces, owner.Pod.Namespace)
	case owner != (service.Owner{}) || slices.Contains(r.machines, from):
		return slices.Contains(r.Ranges, netip.PrefixFrom(from, from.BitLen()))
	}
	return r.Ranges.Contains(from)
}
