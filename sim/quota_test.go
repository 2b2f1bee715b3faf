package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/peer"
)

const shopLimits = `{kind: Namespace, name: shop, spec: {quota: {cpu: 1, memory: 512Mi, disk: 3Gi, pods: 4}, defaults: {cpu: 100m}}}
---
`

// inShop returns a workload with one container in the namespace shop.
func inShop(kind, name, fields, resources string) string {
	const spec = "{kind: %s, namespace: shop, name: %s, spec: {%s containers: {app: {image: localhost/hello:1, resources: {%s}}}}}\n---\n"
	return fmt.Sprintf(spec, kind, name, fields, resources)
}

func shopVolume(spec string) string {
	return "{kind: Volume, namespace: shop, name: v, spec: {" + spec + "}}\n---\n"
}

// refusal applies specs, and returns the refusal or "". The plan must agree, and a refusal must change nothing.
func (s scenario) refusal(text string, more ...peer.Edit) (refusal string) {
	s.t.Helper()
	specs, err := kinds.Catalog().ParseYAML("specs", []byte(text))
	if err != nil && text != "" {
		s.t.Fatal(err)
	}
	for _, spec := range specs {
		more = append(more, peer.Edit{Kind: peer.EditApply, Key: spec.Key, Fields: spec.Fields})
	}

	at := s.machines[0]
	_, planned := at.core.Plan("user:alice", more)
	keys := len(at.core.Keys())
	s.people.ask(at, "edit", "user:alice", func(peer.Answer) {}, more)
	s.runFor(30 * time.Second)
	if planned == nil {
		return ""
	}

	if planned.Code != api.QuotaExceeded || len(at.core.Keys()) != keys {
		s.t.Errorf("after %v (%s), there are %d objects instead of %d", planned, planned.Code, len(at.core.Keys()), keys)
	}
	return planned.Error()
}

func TestQuotaRefusesWhatExceedsIt(t *testing.T) {
	const small = "memory: 64Mi"
	for name, tt := range map[string]struct{ specs, want string }{
		"it fits exactly":     {inShop("Deployment", "b", "replicas: 2,", "cpu: 400m, memory: 192Mi") + shopVolume("size: 3Gi"), ""},
		"another namespace":   {strings.Replace(inShop("Deployment", "b", "replicas: 5,", ""), "shop", "bank", 1), ""},
		"pods":                {inShop("Deployment", "b", "replicas: 3,", small), "pods is 4, of which 2 is used, and this needs 3 more"},
		"processor":           {inShop("Pod", "b", "", "cpu: 900m, "+small), "cpu is 1, of which 200m is used, and this needs 900m more"},
		"memory":              {inShop("Pod", "b", "", "memory: 400Mi"), "memory is 512Mi, of which 128Mi is used"},
		"two objects":         {inShop("Pod", "b", "", "memory: 200Mi") + inShop("Pod", "c", "", "memory: 200Mi"), "needs 400Mi more"},
		"a job":               {inShop("Job", "b", "manual: true, completions: 9, parallel: 3,", small), "needs 3 more"},
		"one on each machine": {inShop("Deployment", "b", "perMachine: true,", small), "needs 3 more"},
		"an absurd amount":    {inShop("Deployment", "b", "replicas: 1000,", "memory: 16000Ti"), "the quota for"},
		"no limit":            {inShop("Pod", "b", "", ""), "pod/shop/b needs resources.memory in each container"},
		"copies":              {shopVolume("size: 2Gi, copies: 1"), "disk is 3Gi, of which 0 is used, and this needs 4Gi more"},
		"no size":             {shopVolume("type: directory"), "volume/shop/v needs a size"},
		"declared volumes": {strings.Replace(inShop("Deployment", "b", "replicas: 2, replicates: true, volumes: {d: {size: 2Gi}},", small),
			"image:", "mounts: {d: {path: /d}}, image:", 1), "needs 4Gi more"},
		"room from a smaller deployment": {
			inShop("Deployment", "a", "replicas: 1,", small) + inShop("Deployment", "b", "replicas: 3,", small), "",
		},
		"room from a higher quota": {
			strings.Replace(shopLimits, "pods: 4", "pods: 5", 1) + inShop("Deployment", "b", "replicas: 3,", small), "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScenario(t, 3, shopLimits+inShop("Deployment", "a", "replicas: 2,", small))
			if got := s.refusal(tt.specs); !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
				t.Errorf("the answer is %q, want %q", got, tt.want)
			}
		})
	}
}

func TestNamespaceOverItsQuotaKeepsRunningAndCanShrink(t *testing.T) {
	s := newScenario(t, 3, inShop("Deployment", "a", "replicas: 6,", "cpu: 100m, memory: 64Mi"))
	deployment := api.Key{Kind: "Deployment", Namespace: "shop", Name: "a"}
	scale := func(n int) string {
		return s.refusal("", peer.Edit{Kind: peer.EditPatch, Key: deployment, Fields: api.Fields{"spec.replicas": api.Int(n)}})
	}

	s.apply(s.machines[0], shopLimits)
	says(t, s.why(s.machines[1], "namespace/shop"), "warning OverQuota", "pods 6 of 4")
	says(t, scale(7), "the quota for pods is 4")
	if running := len(s.hosts()); running != 6 {
		t.Errorf("%d pods run", running)
	}

	if got := scale(5) + scale(4); got != "" {
		t.Error(got)
	}
	says(t, s.why(s.machines[1], "namespace/shop"), "notice QuotaUsed", "cpu 400m of 1, memory 256Mi of 512Mi, disk 0 of 3Gi, pods 4 of 4")

	replacement := inShop("Deployment", "b", "replicas: 4,", "memory: 64Mi")
	if got := s.refusal(replacement, peer.Edit{Kind: peer.EditDelete, Key: deployment}); got != "" {
		t.Error(got)
	}
	for _, pod := range s.pods("shop") {
		if cpu := pod.Fields.CPU("spec.containers.app.resources.cpu"); cpu != 100 || !strings.HasPrefix(pod.Key.Name, "b-") {
			t.Errorf("%s has %d thousandths of a core, instead of the default", pod.Key, cpu)
		}
	}
	if running := len(s.hosts()); running != 4 {
		t.Errorf("%d pods run", running)
	}
}

func TestPodsOfAnEarlierRevisionKeepTheirShareOfTheQuota(t *testing.T) {
	s := newScenario(t, 3, shopLimits+inShop("Deployment", "a", "replicas: 2,", "memory: 256Mi"))
	s.runFor(time.Minute)
	paused := api.Fields{"lifecycle.paused": "true", "spec.containers.app.resources.memory": api.Bytes(64 << 20)}
	s.write(s.machines[0], peer.Edit{Kind: peer.EditPatch, Key: api.Key{Kind: "Deployment", Namespace: "shop", Name: "a"}, Fields: paused})

	says(t, s.refusal(inShop("Pod", "b", "", "memory: 64Mi")), "memory is 512Mi, of which 512Mi is used")
}

func TestPartialRolloutCountsTheEarlierRevision(t *testing.T) {
	for earlier, want := range map[string]string{"memory: 512Mi": "needs 2Gi more", "": "needs resources.memory"} {
		s := newScenario(t, 3, shopLimits+inShop("Deployment", "a", "replicas: 0,", earlier))
		smaller := inShop("Deployment", "a", "replicas: 4,", "memory: 64Mi")
		says(t, s.refusal(strings.Replace(smaller, "spec:", "lifecycle: {percent: 0}, spec:", 1)), want)
		if got := s.refusal(smaller); got != "" {
			t.Error(got)
		}

		back := peer.Edit{Kind: peer.EditPatch, Key: api.Key{Kind: "Deployment", Namespace: "shop", Name: "a"}}
		back.Fields = api.Fields{"lifecycle.percent": "0"}
		says(t, s.refusal("", back), "namespace/shop")
	}
}

func TestRunningJobKeepsItsShareOfTheQuota(t *testing.T) {
	s := newScenario(t, 3, shopLimits+inShop("Job", "a", "parallel: 4, completions: 4, manual: true,", "memory: 64Mi"))
	job := api.Key{Kind: "Job", Namespace: "shop", Name: "a"}
	s.write(s.machines[0], peer.Edit{Kind: peer.EditPatch, Key: job, Fields: api.Fields{"lifecycle.run": "1"}})
	s.write(s.machines[0], peer.Edit{Kind: peer.EditPatch, Key: job, Fields: api.Fields{"spec.parallel": "1"}})

	says(t, s.refusal(inShop("Pod", "b", "", "memory: 64Mi")), "pods is 4, of which 4 is used")
}

func TestFirstLimitIsAcceptedOverTheQuota(t *testing.T) {
	s := newScenario(t, 3, inShop("Deployment", "a", "replicas: 2,", "memory: 300Mi")+inShop("Pod", "b", "", ""))
	s.apply(s.machines[0], shopLimits)
	says(t, s.why(s.machines[0], "namespace/shop"), "memory 600Mi of 512Mi (containers without a limit: 1)")

	if got := s.refusal(inShop("Pod", "b", "", "memory: 64Mi")); got != "" {
		t.Error(got)
	}
}

func TestFirstLimitMustFitIntoTheWholeQuota(t *testing.T) {
	s := newScenario(t, 3, inShop("Pod", "b", "", "")+shopVolume("type: directory"))
	s.apply(s.machines[0], shopLimits)

	says(t, s.refusal(inShop("Pod", "b", "", "memory: 513Mi")), "the quota for memory is 512Mi")
	says(t, s.refusal(shopVolume("type: directory, size: 4Gi")), "the quota for disk is 3Gi")
}

func TestALowReservationDoesNotEvadeTheQuota(t *testing.T) {
	s := newScenario(t, 1, shopLimits)
	s.runFor(time.Minute)
	says(t, s.refusal(inShop("Pod", "a", "", "memory: 4Gi, reserve: {memory: 64Mi}")), "this needs 4Gi more")
}
