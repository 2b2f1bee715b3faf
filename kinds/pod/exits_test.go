package pod

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

func TestTheWaitForProbesNamesAnEarlierKill(t *testing.T) {
	of := lifecycle.Subject{Object: &lifecycle.Object{Key: api.Key{Kind: "Pod", Namespace: "default", Name: "web"}}}
	waiting := lifecycle.StepState{Step: api.TargetReady, State: lifecycle.StateRunning}
	for code, want := range map[string]bool{api.LivenessFailed: true, api.ContainerExited: true, api.TimedOut: false, "": false} {
		s := &lifecycle.Scene{LastFailure: func(api.Key, string) (string, string) { return code, "it was killed" }}
		if f := cause(s, of, waiting, finding.Finding{}); strings.Contains(f.Sentence, "it was killed") != want {
			t.Errorf("after %q: %q", code, f.Sentence)
		}
	}
}

func TestAContainerThatIsSlowToStopIsQuoted(t *testing.T) {
	now := time.Unix(1e9, 0)
	s := &lifecycle.Scene{Now: now, Observed: func(api.Key) []finding.Finding {
		return []finding.Finding{{Code: LastLine, Since: now, Observed: now, Details: finding.Details{Quote: "draining"}}}
	}}
	of := lifecycle.Subject{Object: &lifecycle.Object{Fields: api.Fields{"spec.stop.grace": api.Str("1h")}}}
	for _, step := range []lifecycle.StepState{{State: lifecycle.StateRunning}, {State: lifecycle.StateUndoing}} {
		step.Step, step.Result.Outputs = "container", api.Fields{"status.running": "true"}
		if f := cause(s, of, step, finding.Finding{}); !strings.Contains(f.Sentence, "draining") {
			t.Errorf("%s: %q", step.State, f.Sentence)
		}
	}
}

func TestARestartForAFullDiskAdvisesAVolume(t *testing.T) {
	s := &lifecycle.Scene{LastFailure: func(api.Key, string) (string, string) { return api.DiskFull, "it wrote much" }}
	o := &lifecycle.Object{
		Fields:  api.Fields{"spec.containers.app.image": api.Str("web")},
		Results: map[string]lifecycle.Result{"container": {Outputs: api.Fields{"status.containers.app.restarts": "1"}}},
	}
	if found := restarts(s, o); len(found) != 1 || !strings.Contains(found[0].Remedy.Text, "in a volume") {
		t.Errorf("got %v", found)
	}
}
