package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/feature/diagnose/loss"
	"starling.dev/starling/peer"
)

// Allocations stand for work here, because decoding an object takes dozens of them.
func TestWhyDoesNotDecodeUnrelatedPods(t *testing.T) {
	const (
		pending = "require: {none: here}, " + plain
		others  = 300
		specs   = web + caller + webSite + "{kind: Pod, name: stuck, spec: {" + pending + "}}\n---\n" +
			"{kind: Config, name: unused, spec: {values: {a: b}}}\n---\n" +
			"{kind: Namespace, name: default, spec: {quota: {pods: 1000}}}\n---\n" +
			"{kind: Allow, name: own, namespace: far, spec: {from: {namespace: far}, to: {namespace: far}}}\n---\n"
	)
	numbered := func(format string) string {
		var all strings.Builder
		for i := range others {
			fmt.Fprintf(&all, format+"\n---\n", i)
		}
		return all.String()
	}

	for name, c := range map[string]struct{ specs, added, asked string }{
		"of another namespace": {
			specs + webService, numbered("{kind: Pod, name: p%d, namespace: other, spec: {" + pending + "}}"),
			"pod/stuck pod/app deployment/web site/shop service/front config/unused namespace/default machine/m1",
		},
		"of another deployment": {
			specs, fmt.Sprintf("{kind: Deployment, name: many, spec: {replicas: %d, %s}}", others, pending),
			"pod/stuck pod/app deployment/web site/shop config/unused",
		},
		"without a parent": {
			web + "{kind: Pod, name: stuck, spec: {" + pending + "}}", numbered("{kind: Pod, name: p%d, spec: {" + pending + "}}"),
			"pod/stuck deployment/web",
		},
	} {
		t.Run(name, func(t *testing.T) {
			smallCache := hooks{config: func(_ *machine, cfg *peer.Config, _ *peer.Recovery) { cfg.Warm = 32 }}
			s := scenarioWith(t, Config{Seed: 7, Peers: 3, Duration: time.Minute, Calm: true}, smallCache)
			at := s.machines[0]
			costsAfter := func(specs string) map[string]float64 {
				s.apply(at, specs)
				s.runFor(time.Minute)
				costs := map[string]float64{}
				for object := range strings.FieldsSeq(c.asked) {
					costs[object] = testing.AllocsPerRun(3, func() { s.why(at, object) })
				}
				return costs
			}

			before, after := costsAfter(c.specs), costsAfter(c.added)
			if n := len(at.core.Objects("Pod")); n < others {
				t.Fatalf("there are only %d pods", n)
			}
			for object := range before {
				if after[object] > before[object]+2*others { // one is for the index of the latest events, which is bounded
					t.Errorf("%s: %v allocations, and %v beside %d more pods", object, before[object], after[object], others)
				}
			}
		})
	}
}

func TestAForecastDoesNotDecodeThePodsOfOtherMachines(t *testing.T) {
	smallCache := hooks{config: func(_ *machine, cfg *peer.Config, _ *peer.Recovery) { cfg.Warm = 4 }}
	s := scenarioWith(t, Config{Seed: 7, Peers: 3, Duration: time.Minute, Calm: true}, smallCache)
	at := s.machines[0]
	s.machines[2].cutPower() // so that it gets no pod
	s.runFor(time.Minute)

	costBeside := func(pods int) float64 {
		var specs strings.Builder
		for i := range pods {
			fmt.Fprintf(&specs, "---\n{kind: Pod, name: p%d, spec: {%s}}\n", i, plain)
		}
		s.apply(at, specs.String())
		s.runFor(time.Minute)
		return testing.AllocsPerRun(3, func() { loss.Predict(at.core, []string{"m3"}, loss.Facts{}) })
	}

	if few, many := costBeside(5), costBeside(50); many > 1.3*few {
		t.Errorf("%v allocations beside 5 pods, and %v beside 50", few, many)
	}
}
