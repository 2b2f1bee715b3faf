package sim

import (
	"sync"
	"testing"
	"time"
)

// TestSeeds runs SEEDS seeds from FIRST on, once each. A seed has from PEERS to MOST machines, and a
// storm of STORM seconds.
func TestSeeds(t *testing.T) {
	first, n := number(t, "FIRST", 1), number(t, "SEEDS", sampled(2))
	least, most, storm := number(t, "PEERS", 7), number(t, "MOST", 40), number(t, "STORM", 30)
	for seed := first; seed < first+n; seed++ {
		began := processorTime(t)
		r, err := Run(Config{Seed: seed, Peers: int(least + seed%(most-least+1)), Duration: time.Duration(storm) * time.Second})
		report(t, err)
		t.Logf("seed %d, %d peers: %d events, %d entries, trace %s, %.2f s", seed, r.Config.Peers, r.Figures.Events, r.Figures.Entries, r.TraceHash, (processorTime(t) - began).Seconds())
	}
}

func withVolumes(seed uint64) Config {
	return Config{Seed: seed, Peers: 3 + int(seed%2), Duration: 30 * time.Second, Volumes: true}
}

// TestVolumeSeeds moves and copies volumes under all faults. FIRST and SEEDS select the seeds.
func TestVolumeSeeds(t *testing.T) {
	total, first, n := newFigures(), number(t, "FIRST", 1), number(t, "SEEDS", manySeeds(200))
	var mu sync.Mutex // guards total
	try := func(seed uint64) {
		r, err := Run(withVolumes(seed))
		mu.Lock()
		defer mu.Unlock()
		total.Add(r.Figures)
		report(t, err)
	}
	each(first, n, try)

	// Few seeds have a failover, so further ones run until there was one.
	for most := n + 2000; n >= 200 && n < most && total.Sometimes["a volume fails over"] == 0; n++ {
		try(first + n)
	}
	wantEvents(t, total, n >= fewSeeds, "a volume is copied", "a volume moves")
	wantEvents(t, total, n >= 200, "a volume fails over")
}

// mild turns off the faults that would make a recorded seed take another course than the one that found its bug.
func mild(w *weather) {
	onePlace(w)
	w.stalling, w.deadDisk, w.indirect, w.bootIDs = 0, 0, false, false
}

// onePlace is like mild, for the seeds that were recorded later.
func onePlace(w *weather) {
	longLeases(w)
	w.places = placeWeather{}
}

// longLeases is like onePlace, for the seeds that were recorded later still.
func longLeases(w *weather) { w.leases = leaseWeather{} }

func runRecorded(cfg Config) (Report, error) { return run(cfg, hooks{weather: mild}) }

// In this seed, a person repeats a lost removal at the moment when everything else has come to rest.
func TestARepeatedRemovalIsNoChurn(t *testing.T) {
	_, err := run(short(6816), hooks{weather: onePlace})
	report(t, err)
}

// In this seed, the founder loses its disk, and joins again through a machine that knows only the first voter set.
func TestAFounderThatJoinsAgainHasNoSeat(t *testing.T) {
	_, err := run(short(14441), hooks{weather: onePlace})
	report(t, err)
}

// In this seed, a pod on a drained machine becomes blocked by the passing of time alone.
func TestDrainNoticesATimeout(t *testing.T) {
	_, err := runRecorded(withVolumes(3547))
	report(t, err)
}

// In this seed, a machine becomes the executor of a converged pod, whose volume then moves.
func TestTheNextExecutorFollowsAConvergedPod(t *testing.T) {
	_, err := runRecorded(withVolumes(7949))
	report(t, err)
}

// In these seeds, one of a pod's two volumes fails over or gets lost without the other.
func TestSeparatedVolumesSettle(t *testing.T) {
	for _, seed := range []uint64{7406, 7418, 7551, 8315, 10343} {
		_, err := runRecorded(withVolumes(seed))
		report(t, err)
	}
}

// In this seed, a volume is created twice, and the loser can't be closed until the winner has its lease.
func TestAFailingUndoLeavesTheStepItsTurn(t *testing.T) {
	_, err := runRecorded(withVolumes(16702))
	report(t, err)
}

// In this seed, an object is evaluated very often, and asks for the same wake each time.
func TestWakesDoNotPileUp(t *testing.T) {
	_, err := runRecorded(withVolumes(18419))
	report(t, err)
}

// In these seeds, the peers accept a false statement of compaction when they are at rest already.
func TestRestReturnsAfterALateRebuild(t *testing.T) {
	for _, seed := range []uint64{18497, 19023} {
		_, err := runRecorded(withVolumes(seed))
		report(t, err)
	}
}

// In this seed, a rollback cancels the start of a larger container, which starts nevertheless.
func TestACanceledStepIsChecked(t *testing.T) {
	_, err := runRecorded(Config{Seed: 11306, Peers: 4, Duration: 30 * time.Second})
	report(t, err)
}

// In this seed, one of two voters is removed and stays switched on.
func TestARemovedVoterDoesNotDecideAlone(t *testing.T) {
	_, err := runRecorded(Config{Seed: 13476, Peers: 4, Duration: 30 * time.Second})
	report(t, err)
}
