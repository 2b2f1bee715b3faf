package netutil

import (
	"net/netip"
	"sync"
	"sync/atomic"
)

// This file bounds how many connections or requests strangers can hold open.
//
// A lobby has a fixed number of places. It never refuses a new guest, because then the first guests could keep
// all others out. If no place is free, it evicts a guest instead: one of the source that has most guests, and
// among these one that has been silent for long. So a single host can only take the places that no other host
// needs. If a source names the visitors behind it, the same rule applies among those.

// Lobby has a fixed number of places. It is safe for concurrent use.
type Lobby struct {
	places int
	// singles holds the addresses that are each a source of their own.
	singles netip.Prefix
	clock   atomic.Uint64 // number of signs of life so far

	mu     sync.Mutex
	taken  int
	guests map[netip.Prefix]*group // by source; no group is empty
}

// group holds the guests of one source.
type group struct {
	size      int
	byVisitor map[netip.Prefix]map[*Guest]struct{} // no inner map is empty
}

// Guest has a place in a lobby.
type Guest struct {
	lobby  *Lobby
	source netip.Prefix
	end    func()
	seen   atomic.Uint64 // value of clock at the last sign of life

	// visitor is zero unless the source has named one. The lobby's mutex guards it.
	visitor netip.Prefix
}

// NewLobby returns a lobby with a number of places.
func NewLobby(places int) *Lobby {
	return &Lobby{places: places, guests: map[netip.Prefix]*group{}}
}

// WithSingles makes each address in a prefix a source of its own, because no host can choose among them. Call it before the first guest.
func (l *Lobby) WithSingles(prefix netip.Prefix) *Lobby {
	l.singles = prefix
	return l
}

// Enter gives a place to a guest. If the guest is evicted, end is called. end must not block.
func (l *Lobby) Enter(from netip.Addr, end func()) *Guest {
	g := &Guest{lobby: l, source: l.sourceOf(from), end: end}
	g.Touch()
	if out := l.add(g); out != nil {
		out.end()
	}
	return g
}

func (l *Lobby) sourceOf(a netip.Addr) netip.Prefix {
	if l.singles.Contains(a) {
		return netip.PrefixFrom(a, a.BitLen())
	}
	return SourceOf(a)
}

func (l *Lobby) add(g *Guest) (out *Guest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.taken >= l.places {
		out = l.leastLocked()
		l.removeLocked(out)
	}
	l.insertLocked(g)
	return out
}

func (l *Lobby) insertLocked(g *Guest) {
	from := l.guests[g.source]
	if from == nil {
		from = &group{byVisitor: map[netip.Prefix]map[*Guest]struct{}{}}
		l.guests[g.source] = from
	}
	if from.byVisitor[g.visitor] == nil {
		from.byVisitor[g.visitor] = map[*Guest]struct{}{}
	}

	from.byVisitor[g.visitor][g] = struct{}{}
	from.size++
	l.taken++
}

// leastLocked returns the guest to evict. It examines only some guests of the largest source's largest visitor, so that its cost
// doesn't grow with their number.
func (l *Lobby) leastLocked() (least *Guest) {
	largest := new(group)
	for _, from := range l.guests {
		if from.size > largest.size {
			largest = from
		}
	}

	var most map[*Guest]struct{}
	for _, guests := range largest.byVisitor {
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

// removeLocked reports whether the guest had a place.
func (l *Lobby) removeLocked(g *Guest) bool {
	from := l.guests[g.source]
	if from == nil {
		return false
	}
	guests := from.byVisitor[g.visitor]
	if _, ok := guests[g]; !ok {
		return false
	}

	delete(guests, g)
	from.size--
	l.taken--
	if len(guests) == 0 {
		delete(from.byVisitor, g.visitor)
	}
	if from.size == 0 {
		delete(l.guests, g.source)
	}
	return true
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

// SetVisitor records for which visitor the source, such as a load balancer, holds the place. It ignores the zero address.
// The address need not be true, since it only decides among the guests of that source.
func (g *Guest) SetVisitor(visitor netip.Addr) {
	if !visitor.IsValid() {
		return
	}

	l := g.lobby
	l.mu.Lock()
	defer l.mu.Unlock()
	hadPlace := l.removeLocked(g)
	if hadPlace {
		g.visitor = l.sourceOf(visitor)
		l.insertLocked(g)
	}
}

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
