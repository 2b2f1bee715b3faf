package gossip

import (
	"cmp"
	"net/netip"
	"sync"
	"time"
)

// Behind a NAT, a machine does not know the address that others see. So each side of a connection tells the other. The result is
// a hint: gossip spreads it beside the advertised address, and a dial must still pass mutual TLS.

// Sighting is the address at which other machines see this one, where a NAT is between them. It is zero if there is none.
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

	mu       sync.Mutex
	claims   map[*conn]claim // at most one for each open connection
	chosen   Sighting        // stays when the claims end, since connections come and go
	attested *netip.Addr     // the last chosen address that a manager supported, or nil
	// unattested is the time since when no manager supports the chosen address. It is zero while one does.
	unattested time.Time
}

// hear records a frameSeen.
func (s *sightings) hear(c *conn, body []byte) {
	if repeated := c.hasPaths.Swap(true); repeated {
		return
	}
	addr, _ := netip.AddrFromSlice(body)
	seen := Sighting{Addr: addr.Unmap(), Dialable: c.dialedBy == c.peer && viaOf(c.tls).IsZero()}
	cl, counts := claimOf(seen, addrOf(c.tls.LocalAddr()), addrOf(c.tls.RemoteAddr()), s.t.paths.isManager(c))
	if !counts {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.claims[c] = cl
	s.chooseLocked()
}

// claimOf judges a sighting, given the addresses of the connection on which it came. A neighbour in the same place can't tell
// whether there is a NAT. A mere member is believed only where a NAT is certain: its address is public, and this machine's is not.
func claimOf(seen Sighting, local, remote netip.Addr, byManager bool) (cl claim, counts bool) {
	switch {
	case seen.Addr == local:
		return claim{byManager: byManager}, isPublic(remote)
	case byManager:
		return claim{seen, true}, seen.Addr.IsGlobalUnicast()
	}
	return claim{seen, false}, isPublic(seen.Addr) && isPublic(remote) && !isPublic(local)
}

func (s *sightings) forget(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if _, has := s.claims[c]; has {
		delete(s.claims, c)
		s.chooseLocked()
	}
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
	if votes[best.Addr].managers > 0 {
		s.attested, s.unattested = &best.Addr, time.Time{}
	} else if s.unattested.IsZero() {
		s.unattested = time.Now()
	}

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
