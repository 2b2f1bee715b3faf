package network

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
)

func TestLinksAndForksAreAdmitted(t *testing.T) {
	podOf := func(name string) service.Pod {
		namespace, app, _ := strings.Cut(name, "/")
		return service.Pod{Key: api.Key{Kind: "Pod", Namespace: namespace, Name: app}, Labels: map[string]string{"app": app}}
	}
	serviceOf := func(name, network string, links []string, admit ...string) service.Spec {
		p := podOf(name)
		p.Kind = "Service"
		return service.Spec{Key: p.Key, Select: p.Labels, Admit: admit, Local: service.LocalNames{Domains: []string{network}, Links: links}}
	}

	f := &Follower{directory: service.NewDirectory()}
	f.directory.Update(service.Change{Services: []service.Spec{
		serviceOf("shop/web", "proxy", []string{"edge/proxy"}), serviceOf("shop/db", "shop_default", nil),
		serviceOf("edge/nginx", "proxy", nil), serviceOf("edge/cache", "edge_default", nil), serviceOf("blog/web", "proxy", nil),
		serviceOf("auth/api", "auth_default", nil, "shop"), serviceOf("auth/db", "auth_default", nil),
	}})
	f.fences.forks = map[string]fork.Fork{
		"pr":   {Source: "shop", Exits: []fork.Exit{{Project: "shop"}, {Project: "auth"}, {Project: "blog"}}},
		"shut": {Source: "shop"},
	}

	admissions := f.admissions()
	for pair, want := range map[string]bool{
		"shop/web edge/nginx": true, "edge/nginx shop/web": true,
		"edge/nginx shop/db": false, "edge/cache shop/web": false, "shop/db edge/nginx": false, "blog/web shop/web": false,
		"shop/db auth/api": true, "shop/db auth/db": false, "auth/api shop/db": false,
		"pr/web shop/db": true, "pr/web auth/api": true, "pr/web auth/db": false, "pr/web blog/web": false,
		"shut/web shop/db": false, "shop/web pr/web": false,
	} {
		from, to, _ := strings.Cut(pair, " ")
		if got := policy.Admits(admissions.Of(podOf(to)), podOf(from), policy.Port{Protocol: "tcp", Port: 80}); got != want {
			t.Errorf("%s admits %s: %t, want %t", to, from, got, want)
		}
	}
}
