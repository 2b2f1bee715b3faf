package lobby

import (
	"net/netip"
	"sync"
	"sync/atomic"
)

// Lobby has a fixed number of places. It is safe for concurrent use.
type Lobby struct {
	places int
	// singles holds the addresses that are each a source of their own.
	singles netip.Prefix
	clock   atomic.Uint64 // number of signs of life so far

	mu     sync.Mutex
	taken  int
	guests map[netip.Prefix]map[*Guest]struct{} // by source; no inner map is empty
}

// Guest has a place in a lobby.
type Guest struct {
	lobby  *Lobby
	source netip.Prefix
	end    func()
	seen   atomic.Uint64 // value of clock at the last sign of life
}

// New returns a lobby with a number of places.
func New(places int) *Lobby {
	return &Lobby{places: places, guests: map[netip.Prefix]map[*Guest]struct{}{}}
}

// WithSingles makes each address in a prefix a source of its own, because no host can choose among them. Call it before the first guest.
func (l *Lobby) WithSingles(prefix netip.Prefix) *Lobby {
	l.singles = prefix
	return l
}

// Enter gives a place to a guest. If the guest is evicted, end is called. end must not block.
func (l *Lobby) Enter(from netip.Addr, end func()) *Guest {
	g := &Guest{lobby: l, source: SourceOf(from), end: end}
	if l.singles.Contains(from) {
		g.source = netip.PrefixFrom(from, from.BitLen())
	}
	g.Touch()
	if out := l.add(g); out != nil {
		out.end()
	}
	return g
}

func (l *Lobby) add(g *Guest) (out *Guest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.taken >= l.places {
		out = l.leastLocked()
		l.removeLocked(out)
	}
	if l.guests[g.source] == nil {
		l.guests[g.source] = map[*Guest]struct{}{}
	}
	l.guests[g.source][g] = struct{}{}
	l.taken++
	return out
}

// leastLocked returns the guest to evict. It examines only some guests of the largest source, so that its cost
// doesn't grow with the number of guests.
func (l *Lobby) leastLocked() (least *Guest) {
	var most map[*Guest]struct{}
	for _, guests := range l.guests {
		if len(guests) > len(most) {
			most = guests
		}
	}
	looked := 0
	for g := range most {
		if least == nil || g.seen.Load() < least.seen.Load() {
			least = g
		}
		if looked++; looked == 64 {
			break
		}
	}
	return least
}

func (l *Lobby) removeLocked(g *Guest) {
	guests := l.guests[g.source]
	if _, ok := guests[g]; !ok {
		return
	}
	l.taken--
	if delete(guests, g); len(guests) == 0 {
		delete(l.guests, g.source)
	}
}

// Places returns the number of places.
func (l *Lobby) Places() int { return l.places }

// Len returns the number of guests.
func (l *Lobby) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.taken
}

// Touch records a sign of life.
func (g *Guest) Touch() { g.seen.Store(g.lobby.clock.Add(1)) }

// Leave frees the guest's place. It can be called more than once.
func (g *Guest) Leave() {
	g.lobby.mu.Lock()
	defer g.lobby.mu.Unlock()
	g.lobby.removeLocked(g)
}

// SourceOf returns the range from which one host can choose its addresses: a /64 for IPv6, and a single address
// for IPv4.
func SourceOf(a netip.Addr) netip.Prefix {
	a = a.Unmap()
	bits := a.BitLen()
	if a.Is6() {
		bits = 64
	}
	p, err := a.Prefix(bits)
	if err != nil {
		return netip.Prefix{} // anything that is no IP address is one source
	}
	return p
}
