package mesh

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer/gossip"
)

// joinAddresses returns where newcomers can reach this machine, as "host:port", best first. It waits until
// gossip knows the addresses.
func (g *Mesh) joinAddresses(ctx context.Context) ([]string, error) {
	if !syncs.Await(ctx, g.Membership.Ready()) {
		return nil, ctx.Err()
	}
	addrs, err := g.Membership.JoinAddrs()
	if err != nil {
		return nil, err
	}
	var list []string
	for _, a := range addrs {
		list = append(list, netip.AddrPortFrom(a, g.cfg.StreamPort).String())
	}
	return list, nil
}

// InviteAddresses returns the addresses for a token. Other places may be unable to dial this machine, so they include machines that
// pass newcomers on. These come early, since a token holds few addresses.
func (g *Mesh) InviteAddresses(ctx context.Context) ([]string, error) {
	list, err := g.joinAddresses(ctx)
	if err != nil {
		return nil, err
	}
	return slices.Insert(list, min(len(list), 2), g.frontAddresses()...), nil
}

// frontAddresses returns [gossip.FrontAddrs] as "host:port".
func (g *Mesh) frontAddresses() (list []string) {
	for _, at := range gossip.FrontAddrs(g.Membership, g.cfg.Verifier.Snapshot().IsManager) {
		list = append(list, at.String())
	}
	return list
}

// fronts returns the machines that all places can dial; see [gossip.Fronts].
func (g *Mesh) fronts() []gossip.Member {
	return gossip.Fronts(g.Membership, g.cfg.Verifier.Snapshot().IsManager)
}

// Elsewhere implements [server.Config.Elsewhere].
func (g *Mesh) Elsewhere(id crdt.MachineID) bool {
	return slices.ContainsFunc(g.Membership.Members(), func(m gossip.Member) bool {
		return m.ID == id && gossip.Elsewhere(g.Membership, m)
	})
}

// RoundTrip implements server.Latencies.
func (g *Mesh) RoundTrip(from, to crdt.MachineID) (rtt time.Duration, estimated, known bool) {
	trip, known := g.Membership.RoundTrip(from, to)
	return trip.Time, trip.Estimated, known
}

// IsFar reports whether a member is in another place than this machine.
func (g *Mesh) IsFar(id crdt.MachineID) bool { return gossip.IsFar(g.Membership, id) }

// IsNear reports whether a member is known to be in the same place as this machine.
func (g *Mesh) IsNear(id crdt.MachineID) bool { return gossip.IsNear(g.Membership, id) }
