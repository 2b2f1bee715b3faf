package daemon

import (
	"context"
	"slices"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/gossip"
	"starling.dev/starling/internal/diagnose/checks"
)

// inviteAddresses returns the addresses for a token. Other places may be unable to dial this machine, so they include machines that
// pass newcomers on. These come early, since a token holds few addresses.
func (g *mesh) inviteAddresses(ctx context.Context) ([]string, error) {
	list, err := g.joinAddresses(ctx)
	if err != nil {
		return nil, err
	}
	return slices.Insert(list, min(len(list), 2), frontAddresses(g)...), nil
}

// frontAddresses returns [gossip.FrontAddrs] as "host:port".
func frontAddresses(g *mesh) (list []string) {
	for _, at := range gossip.FrontAddrs(g.membership, g.verifier.Snapshot().IsManager) {
		list = append(list, at.String())
	}
	return list
}

// fronts returns the machines that all places can dial; see [gossip.Fronts].
func (g *mesh) fronts() []gossip.Member {
	return gossip.Fronts(g.membership, g.verifier.Snapshot().IsManager)
}

// elsewhere implements [server.Config.Elsewhere].
func (g *mesh) elsewhere(id crdt.MachineID) bool {
	return slices.ContainsFunc(g.membership.Members(), func(m gossip.Member) bool {
		return m.ID == id && gossip.Elsewhere(g.membership, m)
	})
}

// checkLinks reports the machines that this one does not reach in the usual way.
func (g *mesh) checkLinks(context.Context) ([]*apiv1.Finding, error) {
	trust, paths := g.verifier.Snapshot(), gossip.PathsOf(g.transport)
	nameOf := func(id crdt.MachineID) string {
		m, _ := trust.ByID(id) // gossip can forge names
		return m.Name
	}

	links := checks.Links{Self: nameOf(g.home.id()), GossipPort: g.cfg.GossipPort, StreamPort: g.cfg.StreamPort}
	links.StallRemedy = gossip.StallRemedy
	for _, id := range g.transport.Connected() {
		switch link := paths.Link(id); {
		case !link.Carrier.IsZero():
			links.Carried = append(links.Carried, checks.Carried{To: nameOf(id), By: nameOf(link.Carrier)})
		case link.Undialable:
			links.Undialable = append(links.Undialable, nameOf(id))
		case link.PacketsTo.IsValid() && link.Addr.IsValid() && link.Addr != link.PacketsTo:
			links.Misdirected = append(links.Misdirected, checks.Misdirected{To: nameOf(id), Advertised: link.PacketsTo, Found: link.Addr})
		case link.NoUDP:
			links.NoUDP = append(links.NoUDP, nameOf(id))
		}
	}

	for _, id := range paths.Stalled() {
		links.Stalled = append(links.Stalled, nameOf(id))
	}

	var err error
	links.NoTunnel, err = lackingTunnels(g)
	return links.Check(), err
}

// lackingTunnels returns the live machines that are behind the NAT of another place, and to which there is no tunnel. A carrier alone
// is no sign of another place: a firewall on a LAN also makes one necessary, and may let the pods' packets pass.
func lackingTunnels(g *mesh) (names []string, err error) {
	for _, m := range g.membership.Members() {
		if !m.Alive || !gossip.Elsewhere(g.membership, m) {
			continue
		}
		if gossip.PathsOf(g.transport).Link(m.ID).Addr == m.Addr.Addr() {
			continue // it answers at its private address, so no NAT is in between
		}
		if name := (tunnelPaths{g}).nameOf(m.ID); name != "" {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil, nil
	}

	list, err := g.tunnels.Tunnels()
	if err != nil {
		return nil, err
	}
	for _, t := range list {
		names = slices.DeleteFunc(names, func(name string) bool { return name == t.Machine })
	}
	return names, nil
}
