package projects

import (
	"testing"

	"starling.dev/starling/lifecycle"
)

func TestAPodThatPullsItsRepairIsAtWork(t *testing.T) {
	for state, want := range map[lifecycle.State]bool{lifecycle.StateWaiting: true, lifecycle.StateRunning: false} {
		var p podState
		p.Eval.Verdict = lifecycle.Progressing
		p.Eval.Steps = []lifecycle.StepState{{Step: "container", State: state, Result: lifecycle.Result{Failures: 3}}}
		if got := p.isAtWork(); got != want {
			t.Errorf("with a container that has crashed and is %v, the pod is at work: %t, want %t", state, got, want)
		}
	}
}
