package text

import (
	"maps"
	"slices"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
)

func TestATableNeedsOnlyItsPaths(t *testing.T) {
	o := &apiv1.Object{
		Key:    &apiv1.Key{Kind: "Pod", Namespace: "default", Name: "web"},
		Fields: api.Fields{"spec.containers.app.image": `"nginx"`, "spec.parent.object": `"deployment/web"`},
		Status: api.Fields{"status.machine": `"m1"`, "status.address": `"fd00::1"`, "status.containers.app.restarts": "7"},
	}
	whole := Style{}.Objects([]*apiv1.Object{o}, false)

	isOther := func(field, _ string) bool {
		return !slices.ContainsFunc(TablePaths("Pod"), func(path string) bool { return field == path || api.Below(field, path) })
	}
	maps.DeleteFunc(o.Fields, isOther)
	maps.DeleteFunc(o.Status, isOther)
	if got := (Style{}).Objects([]*apiv1.Object{o}, false); got != whole {
		t.Errorf("got\n%swant\n%s", got, whole)
	}
}
