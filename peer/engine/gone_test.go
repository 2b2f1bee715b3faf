package engine

import (
	"fmt"
	"slices"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/volume"
)

func (e *Engine) remove(t *tracked) {
	o, _ := e.table.Live(t.ref)
	e.Record(crdt.Change{Object: t.ref, Incarnation: o.ID(), Parents: o.Heads(), Author: "user:root", Ops: []crdt.Op{{Kind: crdt.OpDelete}}})
}

const mounting = "{kind: Pod, name: %s, spec: {containers: {app: {image: localhost/hello:1, mounts: {d: {path: /d, volume: data}}}}}}"

// gonePods creates and deletes pods that mount the volume "data", and evicts them.
func gonePods(t *testing.T, e *Engine, count int) (pods []*tracked) {
	t.Helper()
	for i := range count {
		pod := e.apply(t, fmt.Sprintf(mounting, fmt.Sprint("old", i)))
		e.Settle()
		e.remove(pod)
		if e.Settle(); !pod.gone {
			t.Fatalf("%s is not gone", pod.ref.Name)
		}
		pods = append(pods, pod)
	}

	for _, pod := range pods {
		pod.warm = nil
	}
	return pods
}

// A cluster keeps far more deleted pods than live ones, so everyday work must not decode them.
func TestGonePodsAreNotRead(t *testing.T) {
	for name, work := range map[string]func(*testing.T, *Engine, *tracked){
		"a list": func(_ *testing.T, e *Engine, _ *tracked) { e.Queries().List("") },
		"a volume's users": func(_ *testing.T, e *Engine, _ *tracked) {
			(&view{e: e.evaluator}).Users(volume.Key("default", "data"))
		},
		"a new volume":      func(t *testing.T, e *Engine, _ *tracked) { e.apply(t, "{kind: Volume, name: data}") },
		"a new pod":         func(t *testing.T, e *Engine, _ *tracked) { e.apply(t, web) },
		"the parent's turn": func(_ *testing.T, e *Engine, parent *tracked) { e.table.mark(parent.ref) },
		"the parent's start": func(_ *testing.T, e *Engine, parent *tracked) {
			(&view{e: e.evaluator}).Started(api.Key(parent.ref).String())
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := alone(t)
			parent := e.apply(t, "{kind: Deployment, name: shop, spec: {replicas: 0, containers: {app: {image: localhost/hello:1}}}}")
			pod := gonePods(t, e, 1)[0]
			e.table.children.add(api.Key(parent.ref).String(), pod)

			work(t, e, parent)
			if e.Settle(); pod.warm != nil {
				t.Error("the pod was decoded")
			}
		})
	}
}

func TestNameOfAGonePodIsListedAsSoonAsItIsUsedAgain(t *testing.T) {
	e := alone(t)
	key := api.Key(gonePods(t, e, 1)[0].ref)
	if slices.Contains(e.Queries().Existing(), key) {
		t.Errorf("%s exists although it is gone", key)
	}

	e.apply(t, fmt.Sprintf(mounting, key.Name))
	if len(e.Queries().List("Pod")) != 1 || !slices.Contains(e.Queries().Existing(), key) {
		t.Errorf("%s is missing before its evaluation", key)
	}
}

// Otherwise pods would no longer be spread once enough of their kin had been replaced.
func TestDeletedPodsDoNotCountTowardsTheLimitOfKin(t *testing.T) {
	e := alone(t)
	gonePods(t, e, maxKin)
	pod := e.apply(t, web)

	if kin := (&view{e: e.evaluator}).Kin("default", pod.kind.Kin(pod.snap().Fields)); len(kin) != 1 {
		t.Errorf("%d kin, want the one live pod", len(kin))
	}
}

func TestALateProbeGoesWithItsCollectedPod(t *testing.T) {
	e := alone(t)
	pod := gonePods(t, e, 1)[0]
	e.runner.probed(Probed{Key: api.Key(pod.ref), ID: pod.snap().ID, Container: "app"})

	o, _ := e.replica.State().Object(pod.ref)
	if e.Collected(o); len(e.Probes()) > 0 {
		t.Errorf("left: %v", e.Probes())
	}
}
