package deploy

import (
	"testing"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
)

func runningPod(id string, pid int64, probe string) *apiv1.ObjectState {
	spec := api.Fields{"spec.containers.app.image": `"app"`, "spec.parent.id": `"web"`}
	if probe != "" {
		spec["spec.containers.app.probes."+probe+".tcp"] = "80"
	}
	return &apiv1.ObjectState{Object: &apiv1.Object{Id: id, Fields: spec, Status: api.Fields{"status.containers.app.pid": api.Int(pid)}}}
}

func TestOnlyNewProgramsWithoutProbesHaveToStayUp(t *testing.T) {
	type pods = []*apiv1.ObjectState
	old, first, second := runningPod("a", 1, ""), runningPod("b", 2, ""), runningPod("c", 3, "")
	for name, tt := range map[string]struct {
		early, late pods // steady apart
		want        bool
	}{
		"nothing has restarted":       {pods{old}, pods{old}, true},
		"a readiness probe":           {nil, pods{runningPod("b", 2, "readiness")}, true},
		"only a liveness probe":       {nil, pods{runningPod("b", 2, "liveness")}, false},
		"a new pod beside an old one": {pods{old}, pods{old, first}, false},
		"the first new pod is steady": {pods{first}, pods{first, second}, true},
		"it has been removed":         {pods{first}, pods{second}, false},
		"it has restarted":            {pods{first}, pods{runningPod("b", 4, "")}, false},
	} {
		u, began := uptimes{}, time.Unix(1000, 0)
		u.note(pods{old}, time.Time{})
		u.note(tt.early, began)
		u.note(tt.late, began.Add(steady))
		if got := u.areSteady(tt.late, began.Add(steady)); got != tt.want {
			t.Errorf("%s: steady is %v; want %v", name, got, tt.want)
		}
	}
}
