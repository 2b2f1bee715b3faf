package deploy

import (
	"testing"
	"time"

	apiv1 "starling.dev/starling/api/v1"
)

func TestAPodThatKeepsFailingIsExcusedOnlyByOneThatCanStart(t *testing.T) {
	pod := func(id string, step *apiv1.StepStatus) *apiv1.ObjectState {
		return &apiv1.ObjectState{Object: &apiv1.Object{Id: id}, Steps: []*apiv1.StepStatus{step}}
	}
	failing := pod("a", &apiv1.StepStatus{Step: "container", State: "retrying", Failures: attempts})

	for step, isExcused := range map[string]bool{"storage": true, "objects": false} {
		w := &watcher{Session: Session{Timeout: time.Hour}, progress: time.Now()}
		failed := w.judge(t.Context(), nil, []*apiv1.ObjectState{failing, pod("b", &apiv1.StepStatus{Step: step, State: "blocked"})})
		if (failed == "") != isExcused {
			t.Errorf("beside a pod that waits at %s: %q", step, failed)
		}
	}
}

func TestAStopWithinItsGraceIsProgress(t *testing.T) {
	for _, state := range []string{"running", "undoing"} {
		stopping := &apiv1.ObjectState{
			Object: &apiv1.Object{Id: "a", Status: map[string]string{"status.running": "true"}},
			Steps:  []*apiv1.StepStatus{{Step: "container", State: state}},
		}
		w := &watcher{Session: Session{Timeout: time.Minute}, grace: time.Hour, progress: time.Now().Add(-time.Hour)}
		if failed := w.judge(t.Context(), nil, []*apiv1.ObjectState{stopping}); failed != "" {
			t.Errorf("the rollout fails while the step is %s: %s", state, failed)
		}
	}
}
