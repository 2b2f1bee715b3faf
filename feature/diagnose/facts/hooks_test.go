package facts

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
)

func TestAFailedHookIsReportedAtTheParentOfItsRemovedPod(t *testing.T) {
	c := kindtest.NewCluster()
	db := &lifecycle.Object{
		Key: api.Key{Kind: "Deployment", Namespace: "shop", Name: "db"}, ID: "abcdef01",
		Fields: api.Fields{"spec.containers.app.preStop.save.command": api.List("save")},
	}
	c.All = append(c.All, db)
	failure := func(namespace, pod, hook string) oci.HookFailure {
		return oci.HookFailure{HookPlace: oci.HookPlace{Namespace: namespace, Pod: pod, Container: "app", Moment: "preStop"}, Hook: hook}
	}

	got := failedHooks(c, []oci.HookFailure{
		failure("shop", "db-abcdef-0", "save"), failure("shop", "db-abcdef-1", "removed"),
		failure("shop", "db-123456-0", "save"), failure("blog", "db-abcdef-0", "save"),
	})
	if len(got) != 1 || got[0].Workload != db.Key || got[0].Pod.Name != "db-abcdef-0" {
		t.Errorf("got %+v, want only the first failure, at %s", got, db.Key)
	}
}
