package sites

import (
	"sync"

	"starling.dev/starling/api"
)

// sharedPlaces divides a number of places among sites. Unlike a lobby, it evicts nobody. A site gets another place only while the
// mean of its own places and those of its namespace is below the number of free ones. So one site takes at most half of the places
// that other sites leave free, and one namespace two thirds.
type sharedPlaces struct {
	size int

	mu    sync.Mutex // guards the fields below
	taken int
	// bySite and byNamespace divide taken. They have no zeros.
	bySite      map[api.Key]int
	byNamespace map[string]int
}

func newSharedPlaces(size int) *sharedPlaces {
	return &sharedPlaces{size: size, bySite: map[api.Key]int{}, byNamespace: map[string]int{}}
}

// take reports whether a site gets another place. If so, the caller must release it.
func (p *sharedPlaces) take(site api.Key) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	free := p.size - p.taken
	if p.bySite[site]+p.byNamespace[site.Namespace] >= 2*free {
		return false
	}

	p.taken++
	p.bySite[site]++
	p.byNamespace[site.Namespace]++
	return true
}

func (p *sharedPlaces) release(site api.Key) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.taken--
	decrement(p.bySite, site)
	decrement(p.byNamespace, site.Namespace)
}

// len returns the number of places that are taken.
func (p *sharedPlaces) len() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.taken
}

func decrement[K comparable](counts map[K]int, key K) {
	counts[key]--
	if counts[key] == 0 {
		delete(counts, key)
	}
}
