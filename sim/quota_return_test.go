package sim

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/peer"
	"starling.dev/starling/sim/specs"
)

func TestQuotaAllowsOnlyTheReturnFromAFailedRollout(t *testing.T) {
	const small, large = "memory: 64Mi", "memory: 400Mi"
	a := func(resources string) string { return inShop("Deployment", "a", "replicas: 2,", resources) }
	one := func(kind, name, resources string) string { return inShop(kind, name, "", resources) }
	broken := func(spec string) string { return strings.Replace(spec, "localhost/hello:1", specs.ImageMissing, 1) }

	// The quota begins after the first specs. After the later ones, all of the first go back.
	for name, tt := range map[string]struct {
		first string
		later []string
		want  string
	}{
		"no limits before":       {a(""), []string{broken(a(small))}, ""},
		"more than the quota":    {a(large), []string{broken(one("Deployment", "a", small))}, ""},
		"two failures in a row":  {a(""), []string{broken(a(small)), broken(a("memory: 32Mi"))}, ""},
		"a pod":                  {one("Pod", "a", ""), []string{broken(one("Pod", "a", small))}, ""},
		"a job":                  {one("Job", "a", ""), []string{broken(one("Job", "a", small))}, ""},
		"a neighbour failed":     {a("") + one("Pod", "b", ""), []string{a(small) + broken(one("Pod", "b", small))}, ""},
		"a new neighbour failed": {a(""), []string{a(small) + broken(one("Pod", "b", small))}, ""},

		"the rollout succeeded":    {a(""), []string{a(small)}, "needs resources"},
		"beyond the last good one": {a(""), []string{a(small), broken(a(small))}, "needs resources"},
		"another rollout failed":   {a(""), []string{broken(one("Pod", "b", small)), a(small)}, "needs resources"},
		"the room is taken": {
			one("Pod", "a", "cpu: 100m, "+large), []string{broken(one("Pod", "a", small)), one("Pod", "b", large)}, "the quota for memory",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScenario(t, 3, tt.first)
			back := s.returnToPresent("shop")
			s.apply(s.machines[0], shopLimits)
			for _, text := range tt.later {
				if got := s.refusal(text); got != "" {
					t.Fatal(got)
				}
			}

			says(t, s.refusal(tt.first), "namespace/shop") // an apply is no rollback
			if got := s.refusal("", back...); !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
				t.Errorf("the answer is %q, want %q", got, tt.want)
			}
		})
	}
}

func TestQuotaAllowsTheReturnOfAWorkloadThatAFailedRolloutDeleted(t *testing.T) {
	s := newScenario(t, 3, inShop("Deployment", "old", "", ""))
	back := s.returnToPresent("shop")
	s.apply(s.machines[0], shopLimits)

	renamed := strings.Replace(inShop("Deployment", "new", "", "memory: 64Mi"), "localhost/hello:1", specs.ImageMissing, 1)
	prune := peer.Edit{Kind: peer.EditDelete, Key: api.Key{Kind: "Deployment", Namespace: "shop", Name: "old"}}
	if got := s.refusal(renamed, prune) + s.refusal("", back...); got != "" {
		t.Error(got)
	}
}

func TestQuotaBlamesARolloutOnlyForEarlyCrashes(t *testing.T) {
	for _, kind := range []string{"Deployment", "Pod", "Job"} {
		for after, allowed := range map[time.Duration]bool{2 * time.Minute: true, time.Hour: false} {
			s := newScenario(t, 1, inShop(kind, "a", "", ""))
			back := s.returnToPresent("shop")
			s.apply(s.machines[0], shopLimits+inShop(kind, "a", "", "memory: 64Mi"))
			s.runFor(after)
			s.crash(s.machines[0], 50, 200*time.Millisecond)

			if got := s.refusal("", back...); (got == "") != allowed {
				t.Errorf("a %s crashes after %s, and the answer is %q", kind, after, got)
			}
		}
	}
}

func TestQuotaAllowsTheReturnAfterARestartOrAStop(t *testing.T) {
	restart := peer.Edit{Kind: peer.EditPatch, Fields: api.Fields{"lifecycle.restart": "1"}}
	stop := peer.Edit{Kind: peer.EditSwitch, Switch: peer.Switch{Target: api.TargetStopped}}
	start := peer.Edit{Kind: peer.EditSwitch, Switch: peer.Switch{Target: api.TargetReady}}
	for name, tt := range map[string]struct {
		kind  string
		after time.Duration
		edits []peer.Edit
	}{
		"a restarted pod":       {"Pod", time.Minute, []peer.Edit{restart}},
		"a stopped pod":         {"Pod", time.Minute, []peer.Edit{stop}},
		"a stopped deployment":  {"Deployment", time.Minute, []peer.Edit{stop}},
		"a late restart":        {"Deployment", time.Hour, []peer.Edit{restart}},
		"a late stop and start": {"Deployment", time.Hour, []peer.Edit{stop, start}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScenario(t, 1, inShop(tt.kind, "a", "", ""))
			back := s.returnToPresent("shop")
			broken := strings.Replace(inShop(tt.kind, "a", "", "memory: 64Mi"), specs.ImageGood, specs.ImageMissing, 1)
			s.apply(s.machines[0], shopLimits+broken)
			s.runFor(tt.after)
			for _, edit := range tt.edits {
				edit.Key = api.Key{Kind: tt.kind, Namespace: "shop", Name: "a"}
				s.write(s.machines[0], edit)
			}

			if got := s.refusal("", back...); got != "" {
				t.Error(got)
			}
		})
	}
}

// returnToPresent returns the rollback that gives the objects of a namespace the specs that they have now.
func (s scenario) returnToPresent(namespace string) (edits []peer.Edit) {
	core := s.machines[0].core
	for _, key := range core.Keys() {
		seen, _ := core.See(key)
		if key.Namespace != namespace || seen.Object.Fields.Has("spec.parent.object") {
			continue
		}

		edit, fault := rollback.To(key, seen.Folded, seen.Folded.Heads())
		if fault != nil {
			s.t.Fatal(fault)
		}
		edit.Undo = true
		edits = append(edits, edit)
	}
	return edits
}
