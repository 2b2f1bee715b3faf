package volume

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

func TestUnsent(t *testing.T) {
	moving := func(name, to string, send lifecycle.Phase) *lifecycle.Object {
		return &lifecycle.Object{Key: Key("default", name), Results: map[string]lifecycle.Result{
			"schedule": {Phase: lifecycle.PhaseDone, Outputs: lifecycle.Outputs{"status.target": api.Str(to)}}, "send": {Phase: send},
		}}
	}
	all := []*lifecycle.Object{moving("a", "m2", lifecycle.PhaseDone), moving("b", "m2", lifecycle.PhaseFailed), moving("c", "m3", lifecycle.PhaseFailed)}
	if got := Unsent(all[0], all); len(got) != 1 || got[0].Name != "b" {
		t.Error(got)
	}
}
