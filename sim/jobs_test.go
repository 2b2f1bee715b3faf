package sim

import (
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/peer"
	"starling.dev/starling/sim/specs"
)

// scheduledStarts runs a job every minute, while machines are cut off and peers are killed. It returns the
// number of starts by pod.
func scheduledStarts(t *testing.T, seed uint64) map[string]int {
	w, err := newWorld(Config{Seed: seed, Peers: 3 + int(seed%2), Duration: time.Minute, Calm: true}, hooks{weather: func(w *weather) {
		w.edit, w.skew, w.oneWay = 0, 2*time.Second, true
	}})
	if err != nil {
		t.Error(err)
		return nil
	}
	for _, m := range w.machines {
		m.skew += 45 * time.Second
		m.start()
	}
	w.runFor(warmUp)
	w.people.write(w.machines[0], "apply", peer.Edit{Key: api.Key{Kind: "Job", Namespace: "default", Name: "j"}, Fields: api.Fields{
		"spec.schedule": `"* * * * *"`, "spec.grace": `"2s"`, "spec.containers.app.image": api.Str(specs.ImageGood),
	}})
	r, starts, seen := w.random.chaos, map[string]int{}, map[*container]bool{}
	w.faulty = true
	w.every(8*time.Second, r, w.partition)
	w.every(4*time.Second, r, w.suspect)
	w.every(20*time.Second, r, w.kill)
	w.after(40*time.Second, w.endStorm)
	for w.now < 90*time.Second && w.violation == nil {
		w.runFor(10 * time.Millisecond) // less than it takes to remove a container
		for _, m := range w.machines {
			for _, id := range sortedIDs(m.host.pods) {
				if in, c := m.host.pods[id], m.host.pods[id].containers["app"]; !seen[c] {
					seen[c], starts[in.name] = true, starts[in.name]+1
					w.after(r.Between(0, 12*time.Second), func() { m.host.exit(in, c, 0) })
				}
			}
		}
	}
	if w.violation != nil {
		report(t, w.violation)
	}
	return starts
}

// No scheduled time starts twice, and the one after the faults starts. FIRST and SEEDS select the seeds.
func TestSchedules(t *testing.T) {
	first, n := number(t, "FIRST", 1), number(t, "SEEDS", manySeeds(300))
	var during atomic.Uint64
	each(first, n, func(seed uint64) {
		starts := scheduledStarts(t, seed)
		names := sortedIDs(starts)
		if len(names) == 0 || !strings.HasSuffix(names[len(names)-1], "t0002-0") || slices.Max(slices.Collect(maps.Values(starts))) > 1 {
			t.Errorf("seed %d: the starts are %v", seed, starts)
		}
		during.Add(uint64(len(names) / 2))
	})
	if t.Logf("%d of %d times during the faults started", during.Load(), n); during.Load() < n*3/4 {
		t.Fail()
	}
}
