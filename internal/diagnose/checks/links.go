package checks

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	machinekind "starling.dev/starling/kinds/machine"
)

// Links lists the machines that this one does not reach in the usual way.
type Links struct {
	Self                   string
	GossipPort, StreamPort uint16 // of this machine, and so probably of the others

	Carried    []Carried
	Undialable []string // they call back
	NoUDP      []string // they can be dialed
	NoTunnel   []string // they are behind the NAT of another place, and WireGuard is off at one end

	Misdirected []Misdirected

	Stalled     []string // they are not connected: TCP connects, but handshakes time out
	StallRemedy string
}

// Carried names a machine, and the one that carries the connection to it.
type Carried struct{ To, By string }

// Misdirected names a machine that gets no UDP packets at its advertised address, while dials find it at another one.
type Misdirected struct {
	To                string
	Advertised, Found netip.Addr
}

// Check returns a notice for each carrier, and one for each other kind of link. All these links work for the peers,
// except the stalled ones. A warning comes first if some don't work for pods.
func (l Links) Check() (found []*apiv1.Finding) {
	if len(l.NoTunnel) > 0 {
		f := linkNotice(machinekind.LinkWithoutTunnel, l.NoTunnel)
		f.Severity = finding.Warning.String()
		f.Rule = fmt.Sprintf("pods on %s can't reach those on %s: a NAT is in between, and there is no tunnel", l.Self, someOf(l.NoTunnel))
		f.Remedy = "turn WireGuard on at both ends with `peer machine wireguard NAME on`"
		found = append(found, f)
	}

	byCarrier := map[string][]string{}
	for _, c := range l.Carried {
		byCarrier[c.By] = append(byCarrier[c.By], c.To)
	}

	for _, carrier := range slices.Sorted(maps.Keys(byCarrier)) {
		f := linkNotice(machinekind.LinkCarried, byCarrier[carrier])
		f.Figures["carrier"], f.Figures[finding.FigureAdvice] = carrier, "true"
		f.Rule = fmt.Sprintf("%s reaches %s only through %s, which carries the connections and can't read them",
			l.Self, someOf(byCarrier[carrier]), carrier)
		f.Remedy = fmt.Sprintf("this is usual between two homes; for a direct link, let TCP port %d into one of its ends", l.StreamPort)
		found = append(found, f)
	}

	if len(l.Undialable) > 0 {
		f := linkNotice(machinekind.LinkOneWay, l.Undialable)
		f.Figures[finding.FigureAdvice] = "true"
		f.Rule = fmt.Sprintf("%s can't dial %s, so it asks to be called back", l.Self, someOf(l.Undialable))
		f.Remedy = fmt.Sprintf("this is usual for machines behind a NAT; otherwise allow TCP port %d on the way", l.StreamPort)
		found = append(found, f)
	}

	if len(l.NoUDP) > 0 {
		f := linkNotice(machinekind.LinkWithoutUDP, l.NoUDP)
		f.Rule = fmt.Sprintf("UDP packets from %s don't arrive at %s, so its probes use the connection", l.Self, someOf(l.NoUDP))
		f.Remedy = fmt.Sprintf("allow UDP port %d on the way", l.GossipPort)
		found = append(found, f)
	}

	for _, m := range l.Misdirected {
		f := linkNotice(machinekind.LinkWithoutUDP, []string{m.To})
		f.Rule = fmt.Sprintf("UDP packets from %s don't arrive at %s, which advertises %s but answers at %s, so its probes use the connection",
			l.Self, m.To, m.Advertised, m.Found)
		f.Remedy = fmt.Sprintf("if other machines can't reach %s, start the peer of %s with --advertise %s; also allow UDP port %d on the way",
			m.Advertised, m.To, m.Found, l.GossipPort)
		found = append(found, f)
	}

	if len(l.Stalled) > 0 {
		found = append(found, &apiv1.Finding{
			What: "handshake", Code: finding.MachineCheck, Severity: finding.Notice.String(), Remedy: l.StallRemedy,
			Figures: map[string]string{finding.FigureCheck: "handshake", finding.FigureAdvice: "true"}, // the silence is reported too
			Rule:    fmt.Sprintf("TCP connects from %s to %s, but the handshake times out", l.Self, someOf(l.Stalled)),
		})
	}
	return found
}

func linkNotice(code string, machines []string) *apiv1.Finding {
	return &apiv1.Finding{
		What: "network", Code: code, Severity: finding.Notice.String(),
		Figures: map[string]string{"machines": strings.Join(slices.Sorted(slices.Values(machines)), ",")},
	}
}

// someOf names the first few of some machines.
func someOf(machines []string) string {
	const most = 3
	sorted := slices.Sorted(slices.Values(machines))
	names := strings.Join(sorted[:min(len(sorted), most)], " and ")
	if len(sorted) > most {
		names += " and others"
	}
	return names
}
