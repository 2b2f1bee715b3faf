package present

import (
	"slices"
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

func TestARolledBackAppHasTheImagesOfItsPods(t *testing.T) {
	with := func(image string) engine.Seen {
		return engine.Seen{Object: &lifecycle.Object{Fields: api.Fields{"spec.containers.app.image": api.Str(image)}}}
	}
	app, pods := with("app:2"), []engine.Seen{with("app:1"), with("app:1")}
	if got := imagesOf(app, pods); !slices.Equal(got, []string{"app:2"}) {
		t.Errorf("during its rollout, it has %q", got)
	}

	app.Eval.Verdict = lifecycle.Blocked
	app.Eval.Steps = []lifecycle.StepState{{Step: "pods", State: lifecycle.StateBlocked, Code: api.RolledBack}}
	if got := imagesOf(app, pods); !slices.Equal(got, []string{"app:1"}) {
		t.Errorf("after its way back, it has %q", got)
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
