package sim

import (
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"time"
)

func withSync(seed uint64) Config {
	return Config{Seed: seed, Peers: 3 + int(seed%4/3), Duration: 45 * time.Second, Sync: true}
}

// TestSyncSeeds runs synchronous volumes under all faults. FIRST and SEEDS select the seeds.
func TestSyncSeeds(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // as `peer sim` does
	total, first, n := newFigures(), number(t, "FIRST", 1), number(t, "SEEDS", sampled(50))
	var mu sync.Mutex // guards total
	each(first, n, func(seed uint64) {
		simulate := Run
		if seed <= 5 {
			simulate = RunTwice
		}
		r, err := simulate(withSync(seed))
		mu.Lock()
		defer mu.Unlock()
		total.Add(r.Figures)
		report(t, err)
	})

	for _, what := range []string{
		"a synchronous copy takes over", "a copy catches up by its changed blocks", "a copy gets all blocks", "sync is turned off",
		"a disk of a pair is discarded", "a request comes late", "a swap times out, and goes on", "a disk fails", "a disk fails to flush",
		"volumes are restored from an older copy", "a machine shuts down",
	} {
		t.Logf("%s: %d times in %d seeds", what, total.Sometimes[what], n)
		if n >= 50 && total.Sometimes[what] == 0 {
			t.Fail()
		}
	}
	for _, what := range sortedIDs(total.Sometimes) {
		if strings.HasPrefix(what, "writes are lost") || strings.HasPrefix(what, "a volume asks") {
			t.Logf("%s: %d times", what, total.Sometimes[what])
		}
	}
}
