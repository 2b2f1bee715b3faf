package sim

import (
	"sync"
	"testing"
	"time"
)

// trying is the weather in which people apply bad revisions while containers crash.
func trying(w *weather) {
	w.trials, w.roll = true, false
	if w.exit == 0 {
		w.exit = 20 * time.Second
	}
}

// TestTrialSeeds checks invariant 20.
func TestTrialSeeds(t *testing.T) {
	all := newFigures()
	var mu sync.Mutex // guards all
	first, n := number(t, "FIRST", 1), number(t, "SEEDS", manySeeds(100))
	each(first, n, func(seed uint64) {
		r, err := run(short(seed), hooks{weather: trying})
		mu.Lock()
		defer mu.Unlock()
		report(t, err)
		all.Add(r.Figures)
	})

	for _, what := range []string{"a replica tries a bad revision", "a pod is down beside a proven one"} {
		t.Logf("%s: %d times", what, all.Sometimes[what])
		if all.Sometimes[what] < int(n)/10 {
			t.Errorf("%s: %d times in %d seeds", what, all.Sometimes[what], n)
		}
	}
}
