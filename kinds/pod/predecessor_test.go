package pod

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
)

func TestAPodThatRunsOnceWaitsForThatOfADeletedDeployment(t *testing.T) {
	podOf := func(deploymentID string) *lifecycle.Object {
		return &lifecycle.Object{Key: api.Key{Kind: "Pod", Namespace: "shop", Name: "beat-" + deploymentID}, Fields: api.Fields{
			"spec.containers.app.image": `"a"`, "spec.onLoss": api.Str(LossFailover),
			"spec.parent.object": `"deployment/shop/beat"`, "spec.parent.id": api.Str(deploymentID), fieldSlot: "0",
		}}
	}
	type scene struct {
		*kindtest.Cluster
		old, next *lifecycle.Object
	}

	for name, tt := range map[string]struct {
		change func(scene)
		want   string
	}{
		"it is stopping":            {func(scene) {}, api.ObjectNotUp},
		"its machine is silent":     {func(s scene) { s.Dead["a"] = lifecycle.Member{} }, api.ObjectNotUp},
		"its machine is removed":    {func(s scene) { s.Dead["a"] = lifecycle.Member{Removed: true} }, "placed"},
		"it has stopped":            {func(s scene) { s.old.Results["container"] = lifecycle.Result{Phase: lifecycle.PhaseUndone} }, "placed"},
		"it had another slot":       {func(s scene) { s.old.Fields[fieldSlot] = "1" }, "placed"},
		"the new one may run twice": {func(s scene) { s.next.Fields["spec.onLoss"] = api.Str(LossReplace) }, "placed"},
	} {
		s := scene{kindtest.NewCluster(), podOf("old"), podOf("next")}
		s.old.Deleted = true
		s.old.Results = map[string]lifecycle.Result{
			"schedule":  {Phase: lifecycle.PhaseDone, Outputs: api.Fields{"status.machine": `"a"`}},
			"container": {Phase: lifecycle.PhaseDone, Executor: "a"},
		}
		s.All = append(s.All, s.old, s.next)
		tt.change(s)

		in := kindtest.Inputs(s.next.Fields)
		in.Key = s.next.Key
		_, err := schedule(s.Cluster, in)

		got := "placed"
		if err != nil {
			got = kindtest.Failure(t, err).Code
		}
		if got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}
