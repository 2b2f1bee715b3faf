package sim

import (
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"sync"
	"testing"
	"time"

	"starling.dev/starling/sim/random"
)

// withLeases returns a seed with short graces, drifting clocks and mixed releases. Leased pods, volumes with copies and synchronous
// volumes take turns.
func withLeases(seed uint64) (Config, func(*weather)) {
	cfg := Config{Seed: seed, Peers: 3 + int(seed/3%3), Duration: time.Minute, Volumes: seed%3 == 1, Sync: seed%3 == 2}
	return cfg, func(w *weather) {
		r := random.New(seed, "all of leases")
		if !cfg.Sync && r.Chance(0.6) { // the usual weather leaves few leases to lose
			usual := *w
			*w = drawWeather(r, true)
			w.loss, w.replay, w.pause, w.suspicion, w.join = usual.loss/3, usual.replay, usual.pause, usual.suspicion, usual.join
			w.kill, w.power = 3*usual.kill, 3*usual.power
		}
		w.drawLeases(r, 1)
		w.leased, w.edit, w.bootIDs = 1, max(w.edit, 3*time.Second), true
	}
}

// TestLeaseSeeds checks invariants 7, 14 and 19 with short leases, drifting clocks and mixed releases. FIRST and SEEDS select the
// seeds, and TRACE prints their events.
func TestLeaseSeeds(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // as `peer sim` does
	total, first, n := newFigures(), number(t, "FIRST", 1), number(t, "SEEDS", manySeeds(600))
	var mu sync.Mutex // guards total
	each(first, n, func(seed uint64) {
		cfg, weather := withLeases(seed)
		if os.Getenv("TRACE") != "" {
			cfg.Trace = os.Stdout
		}
		r, err := run(cfg, hooks{weather: weather})
		if v := (*Violation)(nil); errors.As(err, &v) {
			v.Replay = fmt.Sprintf("FIRST=%d SEEDS=1 TRACE=1 go test ./sim -run TestLeaseSeeds", seed)
		}

		mu.Lock()
		defer mu.Unlock()
		total.Add(r.Figures)
		report(t, err)
	})

	wantEvents(t, total, n >= fewSeeds,
		"a guard freezes", "a guard thaws", "a lease shrinks", "gossip gives up early", "a grace changes", "a peer restarts as planned",
		"a machine returns to the old release", "a machine leaves the old release", "a guard of the old release stays")
	wantEvents(t, total, n >= 600,
		"a lease is taken by sighting", "a lease is taken by the voters' timing", "a pod is killed without a freeze",
		"a frozen pod is killed for another tenure", "a pod is killed after the longest freeze", "a freeze does not take hold",
		"a frozen pod is killed before a demotion", "a leased pod is taken over", "a volume fails over", "a synchronous copy takes over")
}

// In this seed, a manager declares its own results compacted, and then loses its disk with a volume's home.
func TestAVolumeOutlastsTheDiskOfALyingHome(t *testing.T) {
	cfg, weather := withLeases(3965)
	_, err := run(cfg, hooks{weather: weather})
	report(t, err)
}
