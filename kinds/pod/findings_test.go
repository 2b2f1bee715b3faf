package pod

import (
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

func TestOnlyAPodsMachineCanReportItsLostReadiness(t *testing.T) {
	now := time.Unix(1e9, 0)
	o := &lifecycle.Object{Results: map[string]lifecycle.Result{
		api.TargetReady: {Phase: lifecycle.PhaseDone, Executor: "m1", Finished: now},
	}}
	if got := lostReadiness(&lifecycle.Scene{Now: now}, o); len(got) > 0 {
		t.Errorf("a scene without Relapses gives %v", got)
	}
	for machine, want := range map[string]int{"m1": 1, "m2": 0} {
		s := &lifecycle.Scene{Now: now, Relapses: func(api.Key, string) []lifecycle.Relapse {
			return []lifecycle.Relapse{{Machine: machine, Done: now, Failed: now, Code: api.ReadinessFailed}}
		}}
		if got := lostReadiness(s, o); len(got) != want {
			t.Errorf("on the word of %s: %v", machine, got)
		}
	}
}
