package network

import (
	"cmp"
	"net/netip"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
)

// source returns how this machine recognizes the packets of one of its pods.
func (c Config) source(p service.Pod) policy.Source {
	s := policy.Source{Link: netstack.HostLink(c.Scope, p.ID)}
	if c.PodNAT64 != nil {
		s.NAT64 = c.PodNAT64(p.ID)
	}
	s.Pending = p.IPv4 == netstack.IPv4CLAT && len(s.NAT64) == 0
	return s
}

// identify replaces the IPv4 sources of attempts, which only this machine knows, with the IPv6 addresses of their pods.
func (c Config) identify(attempts []policy.Attempt, directory *service.Directory) {
	if len(attempts) == 0 {
		return
	}

	owners := map[netip.Addr]netip.Addr{} // by IPv4 address
	for _, p := range directory.PodsIf(func(p service.Pod) bool { return p.Home == c.Self }) {
		own, _ := c.PodIPv4(p.ID, p.IPv4)
		owners[own] = p.Address
		for _, a := range c.source(p).NAT64 {
			owners[a] = p.Address
		}
	}

	for i, a := range attempts {
		attempts[i].From = cmp.Or(owners[a.From], a.From)
	}
}
