package server_test

import (
	"fmt"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

func TestAListDoesNotEvaluateWhatItLeavesOut(t *testing.T) {
	const others, pending = 300, "require: {none: here}"
	m := newMachine(t)
	m.admin.apply(workload("Deployment shop/web", "args: [x]", "replicas: 2", pending), workload("Pod bank/db", "args: [x]", pending))
	m.rest()

	get := func(req *apiv1.GetRequest) func() ([]*apiv1.Object, error) {
		return func() ([]*apiv1.Object, error) {
			got, err := m.admin.Get(t.Context(), req)
			return got.GetObjects(), err
		}
	}
	lists := map[string]struct {
		call func() ([]*apiv1.Object, error)
		want int
	}{
		"a namespace":             {get(&apiv1.GetRequest{Namespace: "bank"}), 1},
		"the pods of a namespace": {get(&apiv1.GetRequest{Kind: "Pod", Namespace: "bank"}), 1},
		"the pods of a deployment": {func() ([]*apiv1.Object, error) {
			return client.PodsOf(t.Context(), m.admin, &apiv1.Key{Kind: "Deployment", Namespace: "shop", Name: "web"})
		}, 2},
	}
	allocations := func() map[string]float64 {
		counts := map[string]float64{}
		for name, list := range lists {
			counts[name] = testing.AllocsPerRun(20, func() {
				if got, err := list.call(); err != nil || len(got) != list.want {
					t.Fatalf("%s: %d objects, want %d: %v", name, len(got), list.want, err)
				}
			})
		}
		return counts
	}

	before := allocations()
	m.admin.apply(workload("Deployment shop/many", "args: [x]", fmt.Sprint("replicas: ", others), pending))
	m.rest()
	for name, after := range allocations() {
		if after > before[name]+5*others { // other goroutines count too
			t.Errorf("%s: %v allocations, and %v beside %d more pods", name, before[name], after, others)
		}
	}
}
