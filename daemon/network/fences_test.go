package network

import (
	"slices"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/service"
)

func TestALinkStaysShutUntilItIsGoneOrLifted(t *testing.T) {
	connected := true
	f := &Follower{cfg: Config{Self: "m1"}, directory: service.NewDirectory()}
	f.leftovers = &leftovers{exists: func(string) bool { return connected }}
	p := service.Pod{Key: api.Key{Kind: "Pod", Namespace: "pr", Name: "web"}, ID: "0123456789abcdef", Machine: "m1"}
	link := netstack.HostLink(f.cfg.Scope, p.ID)
	want := func(when string, fenced, shut bool) {
		t.Helper()
		if plan := f.planFences(); (len(plan.List) > 0) != fenced || slices.Contains(plan.Shut, link) != shut {
			t.Errorf("%s, the plan is %+v", when, plan)
		}
	}
	set := func(fenced bool) {
		p.Fenced = fenced
		f.directory.Update(service.Change{Synced: true, Pods: []service.Pod{p}})
	}

	set(true)
	want("in a fork", true, false)
	set(false)
	want("after the lift", false, false)

	set(true)
	want("in a fork again", true, false)
	f.directory = service.NewDirectory()
	want("when the cluster has forgotten the pod", false, true)
	want("a round later", false, true)
	connected = false
	want("without the link", false, false)
}

func TestASiteThatWasWrittenPastTheForkIsHidden(t *testing.T) {
	s := fences{forks: map[string]fork.Fork{"pr": {Hosts: map[string]string{"shop.test": "pr.test"}}}}
	login := api.Str(fork.LoginSecret)
	for _, tt := range []struct {
		namespace string
		fields    api.Fields
		hidden    bool
	}{
		{"pr", api.Fields{"spec.hosts": api.List("pr.test"), "spec.auth.basic": login}, false},
		{"pr", api.Fields{"spec.hosts": api.List("pr.test")}, true},
		{"pr", api.Fields{"spec.hosts": api.List("shop.test"), "spec.auth.basic": login}, true},
		{"pr", api.Fields{"spec.auth.basic": login}, true},
		{"shop", api.Fields{"spec.hosts": api.List("shop.test")}, false},
	} {
		site := &lifecycle.Object{Key: api.Key{Kind: "Site", Namespace: tt.namespace, Name: "web"}, Fields: tt.fields}
		if got := s.hides(site); got != tt.hidden {
			t.Errorf("%v in %s is hidden: %t", tt.fields, tt.namespace, got)
		}
	}
}
