package gossip

import (
	"net/netip"
	"time"
)

// OutsideAddrs returns the machine's own public addresses, at most one of each IP family. It prefers the configured address, then
// a stable IPv6 source of the default route, then the advertised address, and then the IPv4 source of the default route.
func OutsideAddrs(m *Membership) []netip.Addr { return m.addr.outside() }

func (a *advertised) outside() []netip.Addr {
	source4, _ := a.host.Towards(anywhere4) // invalid without a route

	var p PublicAddrs
	for _, candidate := range []netip.Addr{a.fixed, stableSource6(), a.current(), source4} {
		p.add(candidate)
	}
	return p.list()
}

// SeenByManagers returns the public address at which managers see this machine through a NAT, or an invalid one if there is none.
// It returns nil until a manager has told, for an hour at most. Unlike a [Sighting], it never rests on members, who could send
// visitors anywhere.
func SeenByManagers(t *Transport) *netip.Addr { return t.paths.seen.byManagers() }

// attestedFor is how long an address counts that no manager confirms. A provider may give it to another customer.
const attestedFor = time.Hour

func (s *sightings) byManagers() *netip.Addr {
	s.mu.Lock()
	defer s.mu.Unlock()

	switch {
	case !s.unattested.IsZero() && time.Since(s.unattested) >= attestedFor:
	case s.attested == nil:
		return nil
	case isPublic(*s.attested):
		return new(*s.attested)
	}
	return new(netip.Addr)
}
