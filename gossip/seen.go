package gossip

import (
	"cmp"
	"crypto/tls"
	"net/netip"
	"sync"

	"starling.dev/starling/identity"
)

// Behind a NAT, a machine does not know the address that others see. So each side of a connection tells the other. The result is
// a hint: gossip spreads it beside the advertised address, and a dial must still pass mutual TLS.

// Sighting is the address at which other machines see this one, where a NAT is between them.
type Sighting struct {
	Addr netip.Addr
	// Dialable means that a machine has dialed the address and reached this one.
	Dialable bool
}

// claim is one neighbour's sighting. Its Addr is invalid if the neighbour sees the address that this machine has.
type claim struct {
	Sighting
	byManager bool
}

// sightings chooses one address from the neighbours' claims.
type sightings struct {
	t *Transport

	mu     sync.Mutex
	claims map[*conn]claim // the first of each open connection
	chosen Sighting        // stays when the claims end, since connections come and go
}

// tell sends the peer of a new connection its address.
func (s *sightings) tell(c *conn) {
	if remote := addrOf(c.tls.RemoteAddr()); remote.IsValid() {
		_ = c.queue.push(frame{frameSeen, remote.AsSlice()}, true)
	}
}

// hear records a frameSeen.
func (s *sightings) hear(c *conn, body []byte) {
	addr, _ := netip.AddrFromSlice(body)
	var cl claim
	if addr = addr.Unmap(); usable(addr) && addr != addrOf(c.tls.LocalAddr()) {
		cl = claim{Sighting{Addr: addr, Dialable: c.dialedBy == c.peer}, s.isManager(c)}
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if _, repeated := s.claims[c]; !repeated {
		s.claims[c] = cl
		s.chooseLocked()
	}
}

func (s *sightings) isManager(c *conn) bool {
	secure, ok := c.tls.(*tls.Conn)
	if !ok {
		return false
	}
	key, err := identity.PeerKey(secure.ConnectionState())
	if err != nil {
		return false
	}
	m, admitted := s.t.cfg.Trust.Admitted(key)
	return admitted && !m.Member
}

func (s *sightings) forget(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.claims, c)
	s.chooseLocked()
}

// support is the evidence for one address.
type support struct{ managers, dialers, all int }

func (a support) compare(b support) int {
	return cmp.Or(cmp.Compare(a.managers, b.managers), cmp.Compare(a.dialers, b.dialers), cmp.Compare(a.all, b.all))
}

// chooseLocked chooses the address with the best support. The one chosen before wins a tie.
func (s *sightings) chooseLocked() {
	votes := map[netip.Addr]support{}
	for _, cl := range s.claims {
		if !cl.Addr.IsValid() {
			continue
		}
		v := votes[cl.Addr]
		v.all++
		if cl.byManager {
			v.managers++
		}
		if cl.Dialable {
			v.dialers++
		}
		votes[cl.Addr] = v
	}

	best := s.chosen
	for addr, v := range votes {
		if v.compare(votes[best.Addr]) > 0 {
			best = Sighting{Addr: addr}
		}
	}
	best.Dialable = best.Dialable || votes[best.Addr].dialers > 0

	if best != s.chosen {
		s.chosen = best
		if s.t.cfg.OnSeen != nil {
			s.t.cfg.OnSeen(best)
		}
	}
}

// SeenAt makes a membership spread the address at which others see this machine. Use it for [TransportConfig].OnSeen.
func SeenAt(m *Membership, s Sighting) {
	m.mu.Lock()
	m.outside = s
	m.mu.Unlock()
	m.Readdress()
}
