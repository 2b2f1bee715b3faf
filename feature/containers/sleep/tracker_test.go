package sleep

import (
	"testing"
	"time"

	"starling.dev/starling/lifecycle"
)

func TestAPodWhoseProbesHaveFailedWakesAndStaysAwake(t *testing.T) {
	tracker := newTracker(plan{}, t.Context(), func() {}, make(chan struct{}, 1))
	if !tracker.fallAsleep(time.Time{}) {
		t.Fatal("a pod that nothing needs can't sleep")
	}

	tracker.setPlan(planOf(&lifecycle.Object{Results: map[string]lifecycle.Result{"ready": {Phase: lifecycle.PhaseFailed}}}, false))
	if len(tracker.demand) == 0 {
		t.Error("nothing wakes the pod")
	}
	if tracker.fallAsleep(time.Time{}) {
		t.Error("it may fall asleep again")
	}
}
