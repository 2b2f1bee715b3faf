package pod

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

func TestOnlyTheProbesThatAPodHasNowMustHavePassed(t *testing.T) {
	const first, second = "spec.containers.a.probes.readiness.tcp", "spec.containers.b.probes.liveness.tcp"
	running := api.Fields{"status.containers.a.pid": "1", "status.containers.b.pid": "2"}
	results := map[string]lifecycle.Result{"container": {Outputs: running}}
	o := &lifecycle.Object{Fields: api.Fields{first: "80", second: "81"}, Results: results}
	passed := api.Fields{fieldPassed + ".a": api.Str(passedID(o, "a")), fieldPassed + ".b": api.Str(passedID(o, "b"))}
	results["ready"] = lifecycle.Result{Outputs: passed}

	for name, tt := range map[string]struct {
		fields api.Fields
		want   bool
	}{
		"unchanged":         {api.Fields{first: "80", second: "81"}, true},
		"one is removed":    {api.Fields{first: "80"}, true},
		"readiness changes": {api.Fields{first: "90", second: "81"}, false},
		"liveness changes":  {api.Fields{first: "80", second: "91"}, false},
		"there are no more": {api.Fields{}, true},
	} {
		o.Fields = tt.fields
		if got := PassedProbes(o); got != tt.want {
			t.Errorf("%s: passed is %t, want %t", name, got, tt.want)
		}
	}
}
