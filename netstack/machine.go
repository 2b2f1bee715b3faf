package netstack

import (
	"net/netip"
	"slices"

	"starling.dev/starling/internal/claims"
)

// Machine is the input of MachinePlan.
type Machine struct {
	Cluster netip.Prefix // the cluster's /48
	Own     netip.Prefix // this machine's /96
	// LAN is the LAN's own /64 in mode lan, and zero in other modes. Pods have their addresses from
	// it, and the machines answer neighbour discovery for them.
	LAN  netip.Prefix
	IPv4 netip.Prefix // the pods' range behind this machine; zero if there is none
	// Uplinks are the links to the cluster and to the rest of the world.
	Uplinks []string
	// WithoutIPv6 lists the uplinks on which IPv6 is disabled. Tunnels work over them.
	WithoutIPv6 []string
	// AcceptRA lists the links that need router advertisements, uplinks or not. By default a link
	// ignores them while it forwards.
	AcceptRA []string
	Peers    []Peer
	Transit  Transit
	// NamesPort is the port to which queries for port 53 of the machine's address go. With 0, they stay at port 53.
	NamesPort uint16
}

// Peer is a prefix that another machine answers for: its /96, or the /128 of one pod that moved
// there.
type Peer struct {
	Prefix netip.Prefix
	Via    netip.Addr // the machine's address on the link; zero on a tunnel
	Link   string
	// Home is the other machine's /96. The next hop derives from it when Via is IPv4.
	Home netip.Prefix
}

// MachineIPv4 is the IPv4 address at which a pod reaches its own machine, whichever that is. Like [SelfIPv4], it is
// of the range that RFC 7335 keeps from every network.
var MachineIPv4 = netip.MustParseAddr(claims.MachineIPv4)

// MachinePlan returns the plan by which a machine's pods reach the cluster and the rest of the
// world. Peers must be sorted by prefix.
//
// Cluster addresses without a route are unreachable, so that a packet to an unused address never
// leaves by the default route and never loops.
func MachinePlan(m Machine) Plan {
	plan := Plan{Table: machineTable(m), Sysctls: machineSysctls(m)}
	plan.Table.Chains = append(plan.Table.Chains, m.Transit.chains()...)
	plan.Addresses = []Address{{Link: "lo", Prefix: single(MachineAddress(m.Own))}}
	if m.IPv4.IsValid() {
		plan.Addresses = append(plan.Addresses, Address{Link: "lo", Prefix: single(MachineIPv4)})
	}
	// The addresses of services and the stand-ins of load balancers are local, so that the machine
	// itself has a route to them. Destination NAT replaces them with the addresses of pods, or the
	// rules refuse them.
	plan.Routes = []Route{
		{Prefix: m.Cluster},
		{Prefix: ServicePrefix(m.Cluster), Link: "lo", Local: true, Source: MachineAddress(m.Own)},
		{Prefix: StandInPrefix, Link: "lo", Local: true, Source: MachineAddress(m.Own)},
		{Prefix: single(MeshAddress(m.Own)), Link: "lo", Local: true, Source: MachineAddress(m.Own)},
	}
	for _, link := range m.Uplinks {
		if slices.Contains(m.WithoutIPv6, link) {
			continue
		}
		address := netip.PrefixFrom(LinkLocal(m.Own), 64)
		plan.Addresses = append(plan.Addresses, Address{Link: link, Prefix: address})
	}
	for _, p := range m.Peers {
		plan.Routes = append(plan.Routes, Route{Prefix: p.Prefix, Via: p.nextHop(), Link: p.Link, Source: MachineAddress(m.Own)})
	}
	return plan
}

// nextHop returns the peer's address if it is IPv6. An IPv6 route can't have an IPv4 next hop, so
// for an IPv4 peer it returns the link-local address that the peer derives from its /96.
func (p Peer) nextHop() netip.Addr {
	if !p.Via.IsValid() {
		return netip.Addr{}
	}
	if p.Via.Is4() || p.Via.Is4In6() {
		return LinkLocal(p.Home)
	}
	return p.Via.WithZone("")
}

// machineSysctls returns the settings that turn IPv6 and forwarding on. Links that need router
// advertisements are told to keep accepting them first: otherwise the kernel drops the routes that
// it learned from them as soon as forwarding begins.
func machineSysctls(m Machine) []Sysctl {
	var s []Sysctl
	for _, link := range m.AcceptRA {
		s = append(s, Sysctl{"net/ipv6/conf/" + link + "/accept_ra", "2"})
	}
	s = append(s, Sysctl{claims.NoLoopback6, "0"}, Sysctl{claims.Forwarding6, "1"})
	if m.IPv4.IsValid() {
		s = append(s, Sysctl{claims.Forwarding4, "1"}, Sysctl{claims.LoopbackFilter4, "2"})
	}
	if !m.LAN.IsValid() {
		return s
	}
	// The kernel answers unicast solicitations, by which neighbours check that an address still
	// exists, only if "all" is set. It delays other answers by up to 0.8 s unless proxy_delay is 0.
	s = append(s, Sysctl{"net/ipv6/conf/all/proxy_ndp", "1"})
	for _, link := range m.Uplinks {
		s = append(s, Sysctl{"net/ipv6/neigh/" + link + "/proxy_delay", "0"})
	}
	return s
}

const anyPodLink = PodLinkPrefix + "*"

func machineTable(m Machine) *Table {
	forward := []Rule{{
		In:          LinkMatch{anyPodLink, true},
		Out:         LinkMatch{anyPodLink, true},
		Destination: PrefixMatch{Prefix: m.Cluster},
		Direct:      true, // a load balancer forwards what arrives at its address
		Verdict:     Drop,
		Why:         "never from cluster to cluster",
	}}
	if m.LAN.IsValid() {
		// A packet that arrives from the LAN for an address of the LAN was not meant for this
		// machine, or its pod has just left. It must not go back there. Packets from other links
		// may be forwarded into the LAN.
		for _, link := range m.Uplinks {
			forward = append(forward, Rule{
				In: LinkMatch{Name: link}, Out: LinkMatch{Name: link}, Destination: PrefixMatch{Prefix: m.LAN}, Direct: true,
				Verdict: Drop, Why: "never from the LAN to the LAN",
			})
		}
	}
	nat := []Rule{{
		Out: LinkMatch{Name: TranslatorLink}, Verdict: Accept,
		Why: "the NAT64 knows pods by their own addresses",
	}, {
		Out:         LinkMatch{anyPodLink, true},
		Source:      PrefixMatch{Prefix: m.Cluster},
		Destination: PrefixMatch{m.Cluster, true},
		Verdict:     Masquerade,
		Why:         "pods reach IPv6 outside",
	}}
	if m.IPv4.IsValid() {
		forward = append(forward, Rule{
			In: LinkMatch{Name: anyPodLink}, Out: LinkMatch{Name: anyPodLink},
			IPv4: true, Direct: true, Verdict: Drop, Why: "pods reach each other over IPv6 only",
		}, Rule{
			Out: LinkMatch{Name: anyPodLink}, IPv4: true, Direct: true, New: true,
			Verdict: Drop, Why: "IPv4 reaches pods by host ports only",
		})
		nat = append(nat, Rule{
			In: LinkMatch{Name: anyPodLink}, Out: LinkMatch{anyPodLink, true}, IPv4: true,
			Verdict: Masquerade, Why: "pods reach IPv4 outside",
		}, Rule{
			// Otherwise the answer to an alias, or to the pod itself, would miss the reverse translation.
			In: LinkMatch{Name: anyPodLink}, IPv4: true, Redirected: true,
			Verdict: Masquerade, Why: "pods reach host ports of their own machine",
		})
	}
	sources := []Rule{{
		In: LinkMatch{Name: anyPodLink}, Forged: true,
		Verdict: Drop, Why: "a pod sends from its own addresses only",
	}}
	input, output := namesRules(MachineAddress(m.Own), m.NamesPort)
	return &Table{Chains: []Chain{
		{Name: "prerouting", Type: "filter", Hook: "prerouting", Priority: -300, Rules: sources},
		{Name: "forward", Type: "filter", Hook: "forward", Priority: 0, Rules: forward},
		{Name: "unroutable", Type: "filter", Hook: "prerouting", Priority: afterNAT, Rules: unroutableRules(m.Cluster)},
		{Name: "input", Type: "filter", Hook: "input", Priority: afterFirewalls, Rules: input},
		{Name: "output", Type: "filter", Hook: "output", Priority: beforeTracking, Rules: output},
		{Name: "postrouting", Type: "nat", Hook: "postrouting", Priority: 100, Rules: nat},
	}}
}

// Priorities of chains, relative to those of the kernel and of other programs.
const beforeTracking, afterNAT, afterFirewalls = -350, -90, 1000

// namesRules returns the rules that lead from port 53 of the machine's address to the name server, which leaves that port to other
// programs. They use no NAT, so that every firewall sees port 53 in both directions.
//
// A resolver fails at once if its query is refused, but repeats one that got no answer. It ignores an error that names another port.
func namesRules(address netip.Addr, port uint16) (input, output []Rule) {
	if port == 0 {
		return nil, []Rule{{Out: LinkMatch{Name: anyPodLink}, NoDNS: true, Verdict: Drop, Why: "DNS clients wait for a peer that restarts"}}
	}

	const dnsPort = 53
	at := PrefixMatch{Prefix: single(address)}
	for _, protocol := range []string{ProtocolUDP, ProtocolTCP} {
		query := PortMatch{Protocol: protocol, Number: dnsPort, Becomes: port}
		answer := PortMatch{Protocol: protocol, Source: true, Number: port, Becomes: dnsPort}
		input = append(input, Rule{Destination: at, Port: query, Verdict: Accept, Why: "queries reach the name server"})
		output = append(output, Rule{Source: at, Port: answer, Verdict: Accept, Why: "its answers come from port 53"})
	}
	return input, output
}

// unroutableRules returns the rules that refuse a pod's connection at once if the machine has no route for it, so that the program
// tries its next address. The kernel's own errors are limited to about one in a second. It sends those for the cluster's addresses,
// where a reset would look like a closed port.
func unroutableRules(cluster netip.Prefix) []Rule {
	rules := []Rule{
		{Established: true, Verdict: Accept, Why: "open connections stay"},
		{Destination: PrefixMatch{Prefix: cluster}, Verdict: Accept, Why: "to the cluster"},
	}
	for _, link := range []string{anyPodLink, TranslatorLink} {
		rules = append(rules, Rule{
			In: LinkMatch{Name: link}, New: true, Port: PortMatch{Protocol: ProtocolTCP}, Unroutable: true,
			Verdict: Reset, Why: "the machine has no route there",
		})
	}
	return rules
}
