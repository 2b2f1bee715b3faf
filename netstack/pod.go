package netstack

import (
	"net/netip"
	"strings"
)

// Pod is the input of PodPlan.
type Pod struct {
	ID      string
	Scope   string     // the peer's; see SpaceName
	Address netip.Addr // the pod's one IPv6 address
	IPv4    netip.Addr // masqueraded on the machine; the zero Addr if there is none
	MTU     int        // the uplink's
	// Second is the pod's second address if IPv4 is an alias, and zero otherwise.
	Second netip.Addr
	// ProxyOn lists the links on which the machine answers neighbour discovery for the pod's
	// address: the uplinks in mode lan, and none in other modes.
	ProxyOn []string
	// Interfaces are the pod's additional links, by name.
	Interfaces []Interface
}

// PodState is the desired state of a pod's network: its own namespace, connected to the machine by
// a pair of links.
type PodState struct {
	Space  string // name of the pod's network namespace
	Inside Plan   // the pod's namespace
	// Outside is the pod's part of the machine's namespace. Outside.Links[0] is the other end of
	// the pod's eth0.
	Outside Plan
	// Interfaces are the pod's additional links.
	Interfaces []InterfaceState
}

// PodPlan returns a pod's plan. The pod sees a /128 and one next hop, fe80::1, for both families.
// It shares no subnet, bridge or broadcast domain with other pods. The machine has one host route
// per pod. For the IPv4 side of a pod with an alias, see addAlias.
//
// Both ends have a permanent neighbour entry for each other. Neighbour discovery would work too,
// but not at once: the kernel joins the solicited multicast group in a deferred job, and repeats a
// solicitation that comes too early only after a second.
func PodPlan(p Pod) PodState {
	host := HostLink(p.Scope, p.ID)
	hostMAC, podMAC := linkMACs(p.Scope, p.ID)
	space := SpaceName(p.Scope, p.ID)
	state := PodState{
		Space: space,
		Inside: Plan{
			Links:      []Link{{Name: "lo"}, {Name: PodLink, MTU: p.MTU, MAC: podMAC}},
			Sysctls:    insideSysctls(),
			Addresses:  []Address{{Link: PodLink, Prefix: single(p.Address)}},
			Routes:     []Route{{Prefix: anyIPv6, Via: Gateway, Link: PodLink}},
			Neighbours: []Neighbour{{PodLink, Gateway, hostMAC}},
		},
		Outside: Plan{
			Links:      []Link{{Name: host, MTU: p.MTU, Alias: space, MAC: hostMAC}},
			Sysctls:    outsideSysctls(host),
			Addresses:  []Address{{Link: host, Prefix: netip.PrefixFrom(Gateway, 64)}},
			Routes:     []Route{{Prefix: single(p.Address), Link: host}},
			Neighbours: []Neighbour{{host, p.Address, podMAC}},
		},
	}
	for _, link := range p.ProxyOn {
		state.Outside.Proxies = append(state.Outside.Proxies, Proxy{link, p.Address})
	}
	if p.Second.IsValid() {
		addAlias(&state.Inside, p, hostMAC)
	} else if p.IPv4.IsValid() {
		state.Inside.Addresses = append(state.Inside.Addresses, Address{Link: PodLink, Prefix: single(p.IPv4)})
		state.Inside.Routes = append(state.Inside.Routes, Route{Prefix: anyIPv4, Via: Gateway, Link: PodLink})
	}
	for _, a := range []netip.Addr{p.IPv4, p.Second} {
		if a.IsValid() {
			state.Outside.Routes = append(state.Outside.Routes, Route{Prefix: single(a), Link: host})
			state.Outside.Neighbours = append(state.Outside.Neighbours, Neighbour{host, a, podMAC})
		}
	}
	for _, i := range p.Interfaces {
		state.Interfaces = append(state.Interfaces, interfacePlan(p, i))
	}
	return state
}

// addAlias gives a pod its alias with a subnet and an IPv4 gateway, which programs made for Docker look up. The subnet is
// routed through the gateway too, by a route of its own that stays if a VPN client takes the default route.
func addAlias(inside *Plan, p Pod, hostMAC MAC) {
	own, mtu := netip.PrefixFrom(p.IPv4, aliasBits), p.MTU-AliasOverhead
	inside.Addresses = append(inside.Addresses, Address{Link: PodLink, Prefix: own})
	inside.Neighbours = append(inside.Neighbours, Neighbour{PodLink, MachineIPv4, hostMAC})
	inside.Routes = append(inside.Routes,
		Route{Prefix: single(MachineIPv4), Link: PodLink, MTU: mtu},
		Route{Prefix: own.Masked(), Via: MachineIPv4, Link: PodLink, MTU: mtu},
		Route{Prefix: anyIPv4, Via: MachineIPv4, Link: PodLink, MTU: mtu},
	)
}

var (
	anyIPv6 = netip.MustParsePrefix("::/0")
	anyIPv4 = netip.MustParsePrefix("0.0.0.0/0")
)

func single(a netip.Addr) netip.Prefix { return netip.PrefixFrom(a, a.BitLen()) }

// insideSysctls returns the settings that make IPv6 work at once in a new namespace, whatever the
// kernel's command line says. The pod's link ignores router advertisements.
func insideSysctls() []Sysctl {
	return []Sysctl{
		{"net/ipv6/conf/all/disable_ipv6", "0"},
		{"net/ipv6/conf/default/disable_ipv6", "0"},
		{"net/ipv6/conf/" + PodLink + "/disable_ipv6", "0"},
		{"net/ipv6/conf/" + PodLink + "/accept_dad", "0"},
		{"net/ipv6/conf/" + PodLink + "/accept_ra", "0"},
	}
}

// outsideSysctls returns the settings that keep the machine from learning routes or addresses from
// a pod.
func outsideSysctls(host string) []Sysctl {
	return []Sysctl{
		{"net/ipv6/conf/" + host + "/disable_ipv6", "0"},
		{"net/ipv6/conf/" + host + "/accept_dad", "0"},
		{"net/ipv6/conf/" + host + "/accept_ra", "0"},
		{"net/ipv4/conf/" + host + "/accept_redirects", "0"},
		{"net/ipv6/conf/" + host + "/accept_redirects", "0"},
	}
}

// String prints all plans.
func (s PodState) String() string {
	lines := append([]string{"namespace " + s.Space}, indent(s.Inside.Lines())...)
	lines = append(lines, "machine")
	lines = append(lines, indent(s.Outside.Lines())...)
	lines = append(lines, s.interfaceLines()...)
	return strings.Join(lines, "\n") + "\n"
}

func indent(lines []string) []string {
	out := make([]string, len(lines))
	for i, l := range lines {
		out[i] = "  " + l
	}
	return out
}

// SelfIPv4 is an address at which every pod reaches itself (RFC 7335). Relayed connections come from it, since programs
// trust those from 127.0.0.1.
var SelfIPv4 = netip.MustParseAddr("192.0.0.6")
