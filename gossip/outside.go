package gossip

import "net/netip"

// OutsideAddrs returns the addresses at which the internet may reach a machine, at most one public one of each IP family. It
// prefers the advertised address, then the source of the default route, and then the address that others see through a NAT.
func OutsideAddrs(m *Membership) []netip.Addr {
	m.mu.Lock()
	seen := m.outside.Addr
	m.mu.Unlock()

	var p PublicAddrs
	p.add(m.addr.current())
	for _, target := range []netip.Addr{anywhere4, anywhere6} {
		source, _ := m.addr.host.Towards(target) // invalid without a route
		p.add(source)
	}
	p.add(seen)
	return p.list()
}
