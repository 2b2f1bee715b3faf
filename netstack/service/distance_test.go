package service

import (
	"strings"
	"testing"
)

func podNames(list []Endpoint) string {
	var pods []string
	for _, e := range list {
		pods = append(pods, e.Pod)
	}
	return strings.Join(pods, " ")
}

func TestNearPodsComeBeforeFarOnes(t *testing.T) {
	for name, c := range map[string]struct {
		change              func(*Change)
		preferred, fallback string
	}{
		"two places":             {func(*Change) {}, "a", ""},
		"near and unmeasured":    {func(c *Change) { c.Machines[1].Far = false }, "a b c", ""},
		"all are far":            {func(c *Change) { c.Machines[0] = Machine{Name: "m1", Far: true} }, "a b c", ""},
		"far and unmeasured":     {func(c *Change) { c.Machines[0].Near = false }, "a b c", ""},
		"the near one is unfit":  {func(c *Change) { c.Pods[0].Serving = false }, "b c", ""},
		"the near one is old":    {func(c *Change) { c.Pods[0].Serving, c.Pods[0].Outdated, c.Pods[0].Home = false, true, "m1" }, "b c", ""},
		"the near one, in doubt": {func(c *Change) { c.Machines[0].Doubtful = true }, "b c", "a"},
		"the near one sleeps":    {func(c *Change) { c.Pods[0].Sleeps = true }, "a", ""},
		"affinity":               {func(c *Change) { c.Services[0].Affinity = true }, "a b c", ""},
		"a rollout":              {func(c *Change) { c.Pods[2].Template = "new" }, "a b c", ""},
		"after a rollback":       {func(c *Change) { c.Pods[2].Revision = 3 }, "a", ""},
		"another deployment":     {func(c *Change) { c.Pods[2].Parent, c.Pods[2].Template = "deployment/other", "new" }, "a", ""},
	} {
		change := Change{
			Services: []Spec{sampleSpec("shop/web")}, Machines: []Machine{{Name: "m1", Near: true}, {Name: "m2", Far: true}},
			Pods: []Pod{samplePod("shop/a", "m1", 1, true), samplePod("shop/b", "m2", 2, true), samplePod("shop/c", "m2", 3, true)},
		}
		c.change(&change)
		d := NewDirectory()
		d.Update(change)

		s, _ := d.Service(key("Service", "shop/web"))
		if podNames(s.Preferred()) != c.preferred || podNames(s.Fallback) != c.fallback {
			t.Errorf("%s: it prefers %q and falls back to %q", name, podNames(s.Preferred()), podNames(s.Fallback))
		}
		if got := s.Forwards()[0].Endpoints; len(got) != len(s.Preferred()) {
			t.Errorf("%s: the kernel gets %v", name, got)
		}
	}
}

func TestAChangeOfDistanceReachesTheKernel(t *testing.T) {
	d := NewDirectory()
	d.Update(Change{
		Services: []Spec{sampleSpec("shop/web")}, Machines: []Machine{{Name: "m1"}, {Name: "m2", Far: true}},
		Pods: []Pod{samplePod("shop/a", "m1", 1, true), samplePod("shop/b", "m2", 2, true)},
	})
	effect := d.Update(Change{Machines: []Machine{{Name: "m1", Near: true}}})
	if len(effect.Services) != 1 {
		t.Fatalf("%d services changed", len(effect.Services))
	}

	set, _ := effect.Services[0].Changes()
	if got, want := set[0].String(), "fd00::5:1 . tcp . 80 : dnat ip6 to numgen random mod 1 map { 0 : fd00::1 . 8080 }"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got := podNames(effect.Services[0].After.Endpoints); got != "a b" {
		t.Errorf("the endpoints are %q; the far pod must keep its flows, and be drained before it stops", got)
	}
}
