package explain

import (
	"testing"

	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/registry"
)

func TestAPodThatWaitsForItsProbesIsNotCalledReady(t *testing.T) {
	s := engine.Seen{Object: &lifecycle.Object{}, Kind: &registry.Compiled{}}
	s.Eval.Steps = []lifecycle.StepState{{Step: "ready", State: lifecycle.StateRunning}}
	if got := Phase(s); got != "not ready" {
		t.Errorf("its phase is %q", got)
	}
}
