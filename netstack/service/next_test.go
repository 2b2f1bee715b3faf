package service

import (
	"testing"

	"starling.dev/starling/api"
)

func TestAllServicesAvoidThePodThatIsNext(t *testing.T) {
	a, b, failed := samplePod("shop/a", "m1", 1, true), samplePod("shop/b", "m1", 2, true), samplePod("shop/b", "m1", 2, false)
	a.Home, b.Home = "m1", "m1"
	deployment := key("Deployment", "shop/app")
	next := func(names ...string) []Spec {
		return []Spec{{Key: deployment, Parent: deployment.String(), Next: names}}
	}

	d := NewDirectory()
	for i, step := range []struct {
		change Change
		want   string
	}{
		{Change{Machines: []Machine{{Name: "m1"}}, Services: []Spec{sampleSpec("shop/web")}, Pods: []Pod{a, b}}, "ab"},
		{Change{Services: next("a")}, "b"},
		{Change{Pods: []Pod{failed}}, "a"},
		{Change{Services: next(), Pods: []Pod{b}}, "ab"},
		{Change{Services: next("b")}, "a"},
		{Change{GoneServices: []api.Key{deployment}}, "ab"},
	} {
		d.Update(step.change)
		s, _ := d.Service(key("Service", "shop/web"))
		got := ""
		for _, e := range s.Endpoints {
			got += e.Pod
		}
		if got != step.want {
			t.Errorf("step %d: the endpoints are %q, want %q", i, got, step.want)
		}
	}
}
