package project

import (
	"testing"
	"time"

	"starling.dev/starling/internal/spec/verdict"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/registry"
)

func TestARolloutWaitsForAConversionUnlessThatFails(t *testing.T) {
	for hold, want := range map[lifecycle.State]verdict.State{
		lifecycle.StateRunning: verdict.Converting, lifecycle.StateRetrying: verdict.TimedOut,
	} {
		data := engine.Seen{Object: &lifecycle.Object{Key: volume.Key("shop", "db")}}
		data.Eval.Steps = []lifecycle.StepState{{Step: volume.StepHold, State: hold}}
		w := workload{Seen: engine.Seen{Object: &lifecycle.Object{}, Kind: &registry.Compiled{}}, converting: []engine.Seen{data}}
		w.Eval.Verdict = lifecycle.Converged

		got := Patience{Idle: time.Hour, Limit: time.Minute, IsAttended: true}.judgeLate(nil, []workload{w}, []workload{w})
		if got.State != want || (want == verdict.TimedOut && got.Object != data.Object.Key) {
			t.Errorf("while the conversion is %v, the verdict is %+v; want %q", hold, got, want)
		}
	}
}
