package oci

import (
	"testing"

	"time"

	"starling.dev/starling/kinds/host"
)

func TestDecide(t *testing.T) {
	started := time.Unix(100, 0)
	running := record{ID: "running", Generation: 2, SpecHash: "want", Phase: phaseRunning, PID: 7, Restarts: 4, Started: started}
	older := record{ID: "older", Generation: 1, SpecHash: "old", Phase: phaseRunning}
	with := func(change func(*record)) record {
		r := running
		change(&r)
		return r
	}
	created := with(func(r *record) { r.Phase = phaseCreated; r.Started = time.Time{} })
	failed := with(func(r *record) { r.Phase = phaseNone; r.Exit = &exitLabel{Code: 3} })
	done := with(func(r *record) { r.Phase = phaseNone; r.Exit = &exitLabel{} })
	unleased := with(func(r *record) { r.Phase = phaseNone; r.Exit = &exitLabel{Code: 137, Unleased: true} })
	lost := with(func(r *record) { r.Phase = phaseNone })
	never := with(func(r *record) { r.Phase = phaseNone; r.Started = time.Time{} })
	condemned := with(func(r *record) { r.Stopping, r.Condemned = true, true })
	stopping := with(func(r *record) { r.Stopping = true })
	stale := with(func(r *record) { r.Stale = true })
	for _, c := range []struct {
		name     string
		restart  string
		have     []record
		keep     string
		start    bool
		exited   int // exit code; -1 if it has not exited
		restarts uint32
		retire   int
	}{
		{"nothing there", host.RestartAlways, nil, "", false, -1, 0, 0},
		{"another spec runs", host.RestartAlways, []record{older}, "", false, -1, 0, 1},
		{"it runs", host.RestartAlways, []record{running}, "running", false, -1, 0, 0},
		{"it runs beside an older one", host.RestartAlways, []record{older, running}, "running", false, -1, 0, 1},
		{"made but not started: the peer died between", host.RestartAlways, []record{older, created}, "running", true, -1, 0, 1},
		{"never made completely", host.RestartNever, []record{never}, "", false, -1, 4, 1},
		{"it failed a probe", host.RestartAlways, []record{condemned}, "", false, -1, 5, 1},
		{"we were stopping it", host.RestartNever, []record{stopping}, "", false, -1, 4, 1},
		{"in a network namespace that is gone", host.RestartAlways, []record{stale}, "", false, -1, 4, 1},
		{"failed, always", host.RestartAlways, []record{failed}, "", false, -1, 5, 1},
		{"failed, no policy", "", []record{failed}, "", false, -1, 5, 1},
		{"failed, on failure", host.RestartOnFailure, []record{failed}, "", false, -1, 5, 1},
		{"failed, never", host.RestartNever, []record{failed}, "running", false, 3, 0, 0},
		{"done, always", host.RestartAlways, []record{done}, "", false, -1, 5, 1},
		{"done, on failure", host.RestartOnFailure, []record{done}, "running", false, 0, 0, 0},
		{"lost, on failure", host.RestartOnFailure, []record{lost}, "", false, -1, 5, 1},
		{"lost, never", host.RestartNever, []record{lost}, "running", false, lostCode, 0, 0},
		{"failed, on interruption", host.RestartOnInterruption, []record{failed}, "running", false, 3, 0, 0},
		{"done, on interruption", host.RestartOnInterruption, []record{done}, "running", false, 0, 0, 0},
		{"lost, on interruption", host.RestartOnInterruption, []record{lost}, "", false, -1, 5, 1},
		{"its lease has ended, on interruption", host.RestartOnInterruption, []record{unleased}, "", false, -1, 5, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := decide("want", restartPolicy{when: c.restart}, c.have)
			keep, exited := "", -1
			if d.keep != nil {
				keep = d.keep.ID
			}
			if d.exited != nil {
				exited = int(d.exited.Code)
			}
			if keep != c.keep || d.start != c.start || exited != c.exited || d.restarts != c.restarts || len(d.retire) != c.retire {
				t.Errorf("decided %+v", d)
			}
		})
	}
}

// Only the newest of two generations of one spec can stay. The older one is left from an
// interrupted restart.
func TestDecideKeepsTheNewestOfOneSpec(t *testing.T) {
	old := record{ID: "old", Generation: 1, SpecHash: "want", Phase: phaseRunning}
	next := record{ID: "next", Generation: 2, SpecHash: "want", Phase: phaseCreated}
	d := decide("want", restartPolicy{when: host.RestartAlways}, []record{old, next})
	if d.keep == nil || d.keep.ID != "next" || !d.start || len(d.retire) != 1 || d.retire[0].ID != "old" {
		t.Errorf("decided %+v", d)
	}
}

func TestThePodDecidesWhetherARestartCounts(t *testing.T) {
	started := time.Unix(1000, 0)
	ended := record{SpecHash: "want", Restarts: 4, Started: started, Exit: &exitLabel{At: started.Add(time.Minute)}}
	for least, want := range map[time.Duration]uint32{time.Minute: 4, time.Hour: 5} {
		d := decide("want", restartPolicy{when: host.RestartAlways}, []record{ended}).
			excusing(func(e host.Exit) bool { return e.At.Sub(e.Started) >= least })
		if d.restarts != want || d.recycled != (want == 4) {
			t.Errorf("work takes %s: decided %+v", least, d)
		}
	}
}

func TestRestartsAfterFailuresEndAtTheirLimit(t *testing.T) {
	policy := restartPolicy{host.RestartOnFailure, 5}
	r := record{PodID: "p", Container: "app", SpecHash: "want", Restarts: 100} // from before it had a limit
	for run := 1; run <= 6; run++ {
		r, _ = parseRecord("id", r.labels())
		r.Exit = &exitLabel{Code: 1}
		d := decide("want", policy, []record{r})
		if (d.exited != nil) != (run == 6) {
			t.Fatalf("after run %d: %+v", run, d)
		}
		r.Failures = max(r.Failures, d.failures)
	}

	r.Exit = &exitLabel{Code: lostCode, Lost: true}
	if d := decide("want", policy, []record{r}); d.exited != nil {
		t.Error("a power cut counts as its last failure")
	}
}
