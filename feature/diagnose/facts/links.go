package facts

import (
	"context"
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/diagnose/rules/machine"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack/wireguard"
	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/peer/identity"
)

// Links looks at this machine's connections to the others.
type Links struct {
	Self                   crdt.MachineID
	GossipPort, StreamPort uint16
	Trust                  func() *identity.Snapshot
	Transport              *gossip.Transport
	Paths                  *gossip.Paths
	Membership             *gossip.Membership
	Tunnels                *wireguard.Device

	// Elsewhere reports whether a machine is behind the NAT of another place.
	Elsewhere func(gossip.Member) bool
	// TunnelName returns the name by which the tunnels know a machine, or "".
	TunnelName func(crdt.MachineID) string
	// ReturnRoom is the free space, in bytes, at which a machine that has withdrawn returns.
	ReturnRoom int64
}

// checkLinks reports the machines that this one does not reach in the usual way.
func (l *Links) checkLinks(context.Context) ([]finding.Finding, error) {
	trust, paths := l.Trust(), l.Paths
	nameOf := func(id crdt.MachineID) string {
		m, _ := trust.ByID(id) // gossip can forge names
		return m.Name
	}

	links := machine.Links{Self: nameOf(l.Self), GossipPort: l.GossipPort, StreamPort: l.StreamPort, Loss: l.loss()}
	links.StallRemedy = gossip.StallRemedy
	for _, id := range l.Transport.Connected() {
		switch link := paths.Link(id); {
		case !link.Carrier.IsZero():
			links.Carried = append(links.Carried, machine.Carried{To: nameOf(id), By: nameOf(link.Carrier)})
		case link.Undialable:
			links.Undialable = append(links.Undialable, nameOf(id))
		case link.PacketsTo.IsValid() && link.Addr.IsValid() && link.Addr != link.PacketsTo:
			links.Misdirected = append(links.Misdirected, machine.Misdirected{To: nameOf(id), Advertised: link.PacketsTo, Found: link.Addr})
		case link.NoUDP:
			links.NoUDP = append(links.NoUDP, nameOf(id))
		}
	}

	for _, id := range paths.Stalled() {
		links.Stalled = append(links.Stalled, nameOf(id))
	}

	var err error
	links.NoTunnel, err = l.lackingTunnels()
	return machine.LinksRules.Judge(links), err
}

// lackingTunnels returns the live machines that are behind the NAT of another place, and to which there is no tunnel. A carrier alone
// is no sign of another place: a firewall on a LAN also makes one necessary, and may let the pods' packets pass.
func (l *Links) lackingTunnels() (names []string, err error) {
	for _, m := range l.Membership.Members() {
		if !m.Alive || !l.Elsewhere(m) {
			continue
		}
		if l.Paths.Link(m.ID).Addr == m.Addr.Addr() {
			continue // it answers at its private address, so no NAT is in between
		}
		if name := l.TunnelName(m.ID); name != "" {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil, nil
	}

	list, err := l.Tunnels.Tunnels()
	if err != nil {
		return nil, err
	}
	for _, t := range list {
		names = slices.DeleteFunc(names, func(name string) bool { return name == t.Machine })
	}
	return names, nil
}

// loss returns the percentage of gossip's probes that get no answer, by machine. It adds probes only on paths that have lost some.
func (l *Links) loss() map[string]int {
	const mostPaths = 8 // that get more probes in one round
	percent, probed := map[string]int{}, 0
	for _, m := range l.Membership.Members() {
		if !m.Alive {
			continue
		}

		if probed < mostPaths && l.Membership.ProbeClosely(m.ID) {
			probed++
		}
		if loss, known := l.Membership.Loss(m.ID); known {
			member, _ := l.Trust().ByID(m.ID) // gossip can forge names
			percent[member.Name] = loss
		}
	}
	return percent
}

// cloneFindings names the clones that this machine has met.
func (l *Links) cloneFindings() (found []finding.Finding) {
	for _, c := range l.Transport.Clones() {
		m, _ := l.Trust().ByID(c.Machine)
		kept := "this one"
		if c.Kept.IsValid() {
			kept = "the one at " + c.Kept.String()
		}

		found = append(found, finding.Finding{
			Details: finding.Details{Check: "clone"}, Severity: finding.Warning,
			Sentence: fmt.Sprintf("two computers have the key of %s: %s stays in the cluster, and the one at %s was refused at %s",
				m.Name, kept, c.Refused, c.Seen.UTC().Format("15:04:05 MST")),
			Remedy: finding.Advise("Change nothing; turn off the clone at %s, or run `peer leave --purge` on the clone and join it again.",
				c.Refused),
		})
	}

	return found
}

// withdrawalFindings names the machines that have withdrawn, which may include this one.
func (l *Links) withdrawalFindings() (found []finding.Finding) {
	for _, m := range l.Trust().Members() {
		reason := l.Transport.Withdrawn(m.ID)
		if reason == "" {
			continue
		}

		found = append(found, finding.Finding{
			Object: api.Key{Kind: "Machine", Name: m.Name},
			Code:   api.DiskFailed, Severity: finding.Critical,
			Sentence: "it can't write, so it has given up its leases and withdrawn from the cluster: " + reason,
			Remedy: finding.Advise("Free %s if its disk is full; otherwise check the disk with `dmesg`, then reboot or replace the machine.",
				api.FormatBytes(l.ReturnRoom)),
		})
	}
	return found
}
