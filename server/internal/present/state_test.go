package present

import (
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

func TestARolledBackAppSaysSo(t *testing.T) {
	s := engine.Seen{Object: &lifecycle.Object{Key: api.Key{Kind: "Deployment"}}}
	s.Eval.Verdict, s.Eval.Steps = lifecycle.Failed, []lifecycle.StepState{{Step: "pods"}}
	if got := stateOf(s, &apiv1.Summary{Object: &apiv1.Object{Phase: "rolled back"}, Ready: 3, Wanted: 3}, false); got != "rolled back" {
		t.Errorf("its state is %q", got)
	}
}

func TestAPodStaysInTroubleDuringARetry(t *testing.T) {
	var s engine.Seen
	s.Eval.Verdict, s.Eval.Steps = lifecycle.Progressing, []lifecycle.StepState{{State: lifecycle.StateRunning}}
	if inTrouble(s) {
		t.Error("a first attempt counts as trouble")
	}

	s.Eval.Steps[0].Result.Failures = 3
	if !inTrouble(s) {
		t.Error("a fourth attempt hides the trouble")
	}
}
