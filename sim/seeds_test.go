package sim

import (
	"testing"
	"time"
)

// TestSeeds runs SEEDS seeds from FIRST on, once each. A seed has from PEERS to MOST machines, and a
// storm of STORM seconds.
func TestSeeds(t *testing.T) {
	first, n := number(t, "FIRST", 1), number(t, "SEEDS", 2)
	least, most, storm := number(t, "PEERS", 7), number(t, "MOST", 40), number(t, "STORM", 30)
	for seed := first; seed < first+n; seed++ {
		began := processorTime(t)
		r, err := Run(Config{Seed: seed, Peers: int(least + seed%(most-least+1)), Duration: time.Duration(storm) * time.Second})
		report(t, err)
		t.Logf("seed %d, %d peers: %d events, %d entries, trace %s, %.2f s", seed, r.Config.Peers, r.Figures.Events, r.Figures.Entries, r.TraceHash, (processorTime(t) - began).Seconds())
	}
}
