package network

import (
	"fmt"
	"net/netip"
	"testing"

	"pgregory.net/rapid"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
)

func TestInternalSitesPermitTheSameCallsAsTheAllows(t *testing.T) {
	drawLabels := rapid.MapOfN(rapid.SampledFrom([]string{"app", "tier"}), rapid.SampledFrom([]string{"x", "y"}), 0, 2)
	drawNamespace := rapid.SampledFrom([]string{"shop", "bank"})
	drawSide := rapid.Custom(func(t *rapid.T) policy.Side {
		namespace := rapid.OneOf(drawNamespace, rapid.Just(policy.AnyNamespace)).Draw(t, "namespace")
		return policy.Side{Namespace: namespace, Labels: drawLabels.Draw(t, "labels")}
	})
	inShop := func(kind string) api.Key { return api.Key{Kind: kind, Namespace: "shop", Name: "web"} }

	rapid.Check(t, func(t *rapid.T) {
		server := service.Pod{Key: inShop("Pod"), Labels: drawLabels.Draw(t, "server"), Address: netip.MustParseAddr("fd00::1"), Serving: true}
		web := service.Spec{Key: inShop("Service"), Ports: []service.Port{{Name: "http", Protocol: "tcp", Port: 80, Target: 80}}}
		routes := []sites.Route{{Port: "http", Backends: []sites.Backend{{Service: "web"}}}}
		f := &Follower{directory: service.NewDirectory(), allows: map[api.Key]policy.Allow{}}
		f.served = map[api.Key]sites.Site{inShop("Site"): {Key: inShop("Site"), Internal: true, Routes: routes}}
		f.directory.Update(service.Change{Pods: []service.Pod{server}, Services: []service.Spec{web}})

		for i := range 8 {
			k := api.Key{Kind: "Allow", Namespace: drawNamespace.Draw(t, "guarded"), Name: fmt.Sprint(i)}
			f.allows[k] = policy.Allow{Key: k, From: drawSide.Draw(t, "from"), To: drawSide.Draw(t, "to")}
			client := service.Pod{Key: api.Key{Namespace: drawNamespace.Draw(t, "namespace")}, Labels: drawLabels.Draw(t, "client")}

			f.borders.admissions = f.admissions()
			m := meshOf(f)
			refusing := policy.Refusing(sorted(f.allows), client, server, m.targets[0].port())
			if got := m.permits(client, m.targets[0]); got != (len(refusing) == 0) {
				t.Fatalf("permitted: %v; the namespaces that refuse: %v", got, refusing)
			}
		}
	})
}
