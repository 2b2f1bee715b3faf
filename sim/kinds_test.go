package sim

import (
	"sync"
	"testing"
)

const kindSeeds = 60

// TestOwnKinds makes people define a custom kind, steps and targets in every seed, and use them
// while custom loops stop and start and machines fail.
func TestOwnKinds(t *testing.T) {
	all := newFigures()
	var mu sync.Mutex // guards all
	first, n := number(t, "FIRST", 1), number(t, "SEEDS", manySeeds(kindSeeds))
	each(first, n, func(seed uint64) {
		r, err := run(short(seed), hooks{weather: func(w *weather) { w.kinds = true }})
		mu.Lock()
		defer mu.Unlock()
		report(t, err)
		all.Add(r.Figures)
	})
	wantEvents(t, all, n >= fewSeeds,
		"a loop of people's is called for db:volume", "a loop of people's is called for db:serve", "a loop of people's is called for db:note",
		"a loop of people's is called for audit:check", "a loop of people's takes a step back")
}
