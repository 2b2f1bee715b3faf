package projects

import (
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/project/verdict"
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

func TestAStopWithinItsGraceIsProgress(t *testing.T) {
	for state, want := range map[lifecycle.State]verdict.State{
		lifecycle.StateUndoing: verdict.Waiting, lifecycle.StateRunning: verdict.Waiting, lifecycle.StateDone: verdict.TimedOut,
	} {
		results := map[string]lifecycle.Result{"container": {Outputs: lifecycle.Outputs{"status.running": "true"}}}
		var p podState
		p.Folded, p.Object = &crdt.Object{}, &lifecycle.Object{Fields: api.Fields{"spec.stop.grace": `"1h"`}, Results: results}
		p.Eval.Steps = []lifecycle.StepState{{Step: "container", State: state}}
		w := workload{Seen: engine.Seen{Object: &lifecycle.Object{}, Kind: &registry.Compiled{}}, leaving: []podState{p}}

		got := Patience{Idle: time.Hour, Limit: time.Minute, IsAttended: true}.judgeLate(nil, []workload{w}, []workload{w})
		if got.State != want {
			t.Errorf("while the container's step is %v, the verdict is %+v; want %q", state, got, want)
		}
	}
}
