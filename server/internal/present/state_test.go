package present

import (
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/job"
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

func TestAJobStaysCompletedOnACutOffMachine(t *testing.T) {
	runs := lifecycle.Result{Outputs: api.Fields{"status.last": api.Str(job.Succeeded)}}
	for field, want := range map[string]bool{"spec.retries": true, "spec.schedule": false, job.FieldRun: false} {
		s := engine.Seen{Object: &lifecycle.Object{Fields: api.Fields{field: "1"}, Results: map[string]lifecycle.Result{"runs": runs}}}
		s.Eval.Verdict = lifecycle.Blocked
		s.Eval.Steps = []lifecycle.StepState{{Step: "runs", State: lifecycle.StateBlocked, Code: api.NoMajority}}
		if got := stateOf(s, &apiv1.Summary{}, false); (got == "completed") != want {
			t.Errorf("with %s, its state is %q", field, got)
		}
	}
}
