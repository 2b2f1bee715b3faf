package deployment

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

func TestASecondFailingPodDoesNotProlongATrial(t *testing.T) {
	fields := api.Fields{"spec.replicas": "2", FieldPercent: "100", "revisions.newest": "2", "revisions.trial": "false"}
	status, began := api.Fields{"status.newest": "2"}, time.Unix(1e9, 0)

	// fail lets the pod in a slot fail from some time on, and returns the trial.
	fail := func(slot string, after time.Duration) api.Fields {
		in := lifecycle.Inputs{Fields: fields, Previous: status}
		fields["children."+slot+".template"] = api.Str(newDeployment(in).newest)
		fields["children."+slot+".trouble"] = api.Str("it is not ready")

		trial := newDeployment(in).try(began.Add(after), Advice{})
		for name, value := range trial {
			status["status.trial."+name] = value
		}
		return trial
	}

	fail("1", 0)
	fail("0", defaultPatience/2)
	if trial := fail("0", defaultPatience); !trial.Has("failure") {
		t.Errorf("the trial goes on: %v", trial)
	}
}

func TestLongOutputIsCutBetweenLines(t *testing.T) {
	long := strings.Repeat("x", 1000)
	for output, want := range map[string]string{"\na\nb": "\na\nb", "\n" + long + "\nlast": "\nlast", "\ny" + long: "\n" + long} {
		if got := endOf(output); got != want {
			t.Errorf("the end of %q is %q", output, got)
		}
	}
}
