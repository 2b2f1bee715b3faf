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

// The home writes status.copied, and may be a member that lies.
func TestOnlyManagersChooseWhoReceivesData(t *testing.T) {
	status := api.Fields{"status.target": api.Str("target"), "status.copies": api.List("spare"), "status.copied": api.List("victim")}
	s := Read(Key("default", "db"), "id", api.Fields{"spec.copies": "1"}, status)
	for machine, want := range map[string]bool{"target": true, "spare": true, "victim": false} {
		if s.Receives(machine) != want {
			t.Errorf("%s should receive data: %v", machine, want)
		}
	}
	if !s.Wants("victim") {
		t.Error("the newest copy would be deleted before another one is complete")
	}
}
