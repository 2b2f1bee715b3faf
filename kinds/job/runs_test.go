package job

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

// Canceling a queue ends more runs than are kept.
func TestRunWaitsForThePodOfAnOldRun(t *testing.T) {
	d := &decision{pods: map[string][]string{}, in: lifecycle.Inputs{ID: "abcdef", Fields: api.Fields{"children.run0-0.state": api.Str(podLeaving)}}}
	d.load()
	for n := range int64(keptRuns + 1) {
		d.runs = append(d.runs, &run{name: Requested(n), state: Failed})
	}
	d.proceed()
	next := &run{name: "next", state: Queued}
	d.runs = append(d.runs, next)
	if d.proceed(); next.state != Queued {
		t.Errorf("the next run has begun: it is %s", next.state)
	}
}

func TestALostRunWithoutVolumesBlamesNone(t *testing.T) {
	if got := new(decision).describeFailure(api.Key{Kind: "Pod", Name: "a"}, pod.ExitUnknown); strings.Contains(got, "volume") {
		t.Error(got)
	}
}

func TestAJobStaysCompletedOnACutOffMachine(t *testing.T) {
	runs := lifecycle.Result{Outputs: api.Fields{"status.last": api.Str(Succeeded)}}
	for field, want := range map[string]string{"spec.retries": "completed", "spec.schedule": "", FieldRun: ""} {
		of := lifecycle.Subject{Object: &lifecycle.Object{Fields: api.Fields{field: "1"}, Results: map[string]lifecycle.Result{"runs": runs}}}
		of.Eval.Verdict = lifecycle.Blocked
		of.Eval.Steps = []lifecycle.StepState{{Step: "runs", State: lifecycle.StateBlocked, Code: api.NoMajority}}
		if got := phase(of); got != want {
			t.Errorf("with %s, its phase is %q", field, got)
		}
	}
}
