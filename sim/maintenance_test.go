package sim

import (
	"sync"
	"testing"
	"time"
)

// withMaintenance leaves some seeds without other faults, since those keep most volumes from failing over.
func withMaintenance(seed uint64) Config {
	return Config{Seed: seed, Peers: 3 + int(seed%3), Duration: time.Minute, Maintenance: true, Calm: seed%4 == 0}
}

// TestMaintenanceSeeds checks invariants 17 and 18 under all faults. FIRST and SEEDS select the seeds.
func TestMaintenanceSeeds(t *testing.T) {
	total, first, n := newFigures(), number(t, "FIRST", 1), number(t, "SEEDS", manySeeds(60))
	var mu sync.Mutex // guards total
	each(first, n, func(seed uint64) {
		r, err := Run(withMaintenance(seed))
		mu.Lock()
		defer mu.Unlock()
		total.Add(r.Figures)
		report(t, err)
	})

	wantEvents(t, total, n >= fewSeeds,
		"a serving pod gets its turn to move", "a pod of a deployment leaves a drained machine", "a machine shuts down")
	wantEvents(t, total, n >= 60, "a volume fails over after a shutdown")
}

// In this seed, the additional pod has to move too, and finds no room. That must not let another pod move beyond the bounds.
func TestADisplacedAdditionalPodForcesNoTurn(t *testing.T) {
	_, err := run(withMaintenance(112), hooks{weather: longLeases})
	report(t, err)
}
