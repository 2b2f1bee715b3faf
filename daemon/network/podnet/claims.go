package podnet

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"starling.dev/starling/crdt"
	"starling.dev/starling/netstack"
	"starling.dev/starling/peer"
)

// claims checks what the other machines say about their addresses. Otherwise any of them could
// get the packets for another one, or for the whole internet.
type claims struct {
	cluster netip.Prefix
	cloud   bool // pods may have any address
	query   func(context.Context, func(*peer.Core)) error
}

// check returns the plan without the prefixes that can't belong to their machines.
func (c claims) check(ctx context.Context, plan netstack.RoutePlan) (netstack.RoutePlan, error) {
	members, untrusted := map[string]crdt.MachineID{}, map[string]bool{}
	err := c.query(ctx, func(core *peer.Core) {
		for _, r := range plan.Routes {
			if id, ok := core.IDOf(r.Machine); ok {
				members[r.Machine], untrusted[r.Machine] = id, !core.Trust().IsManager(id)
			}
		}
	})
	if err != nil {
		return plan, fmt.Errorf("check the machines' prefixes: %w", err)
	}
	return distrust(c.filter(plan, members), untrusted), nil
}

// distrust keeps the addresses of some machines from failing the whole plan. It changes the plan's lists.
func distrust(plan netstack.RoutePlan, untrusted map[string]bool) netstack.RoutePlan {
	// A zone names a link of this machine. No machine reports one truthfully.
	plan.Routes = slices.DeleteFunc(plan.Routes, func(r netstack.MachineRoute) bool { return untrusted[r.Machine] && r.Via.Zone() != "" })
	plan.Tunnels = slices.DeleteFunc(plan.Tunnels, func(t netstack.TunnelPeer) bool { return untrusted[t.Machine] && t.Address.Zone() != "" })

	for i, r := range plan.Routes {
		plan.Routes[i].Optional = untrusted[r.Machine]
	}
	return plan
}

func (c claims) filter(plan netstack.RoutePlan, members map[string]crdt.MachineID) netstack.RoutePlan {
	plan.Routes = slices.DeleteFunc(slices.Clone(plan.Routes), func(r netstack.MachineRoute) bool {
		return !c.fits(members, r.Machine, r.Prefix)
	})
	plan.Tunnels = slices.Clone(plan.Tunnels)
	for i, t := range plan.Tunnels {
		plan.Tunnels[i].Prefixes = slices.DeleteFunc(slices.Clone(t.Prefixes), func(p netip.Prefix) bool { return !c.fits(members, t.Machine, p) })
	}
	return plan
}

// fits reports whether a prefix can be that of a machine, which its identity determines, or the
// address of a pod that has moved there.
func (c claims) fits(members map[string]crdt.MachineID, machine string, p netip.Prefix) bool {
	if p.IsSingleIP() {
		home := netip.PrefixFrom(p.Addr(), netstack.MachineBits).Masked()
		ofMachine := p.Addr() == netstack.MachineAddress(home) || p.Addr() == netstack.MeshAddress(home)
		return (c.cloud || c.cluster.Contains(p.Addr())) && !ofMachine
	}
	id, member := members[machine]
	return member && p == netstack.MachinePrefix(c.cluster, id[:])
}
