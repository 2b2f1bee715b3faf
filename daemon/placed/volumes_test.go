package placed

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// oneVolume is a cluster with a volume and its pod.
type oneVolume struct {
	cluster
	volume, pod *lifecycle.Object
}

type cluster = lifecycle.Cluster

func (c oneVolume) Objects(string) []*lifecycle.Object { return []*lifecycle.Object{c.volume} }
func (c oneVolume) Users(api.Key) []*lifecycle.Object  { return []*lifecycle.Object{c.pod} }

func (oneVolume) Cached(_ *lifecycle.Object, compute func() any) any { return compute() }
func (oneVolume) Done(*lifecycle.Object, string) bool                { return false }
func (oneVolume) Object(api.Key) (*lifecycle.Object, bool)           { return nil, false }

func TestTheMachineOfASynchronousCopyKeepsTheImages(t *testing.T) {
	object := func(kind, step string, out lifecycle.Outputs) *lifecycle.Object {
		return &lifecycle.Object{Key: api.Key{Kind: kind, Name: "db"}, Results: map[string]lifecycle.Result{step: {Outputs: out}}}
	}
	c := oneVolume{
		pod: object("Pod", "image", lifecycle.Outputs{"status.images.app": `"sha256:1"`, "status.resolved.app": `"db:1"`}),
		volume: object("Volume", "hold", lifecycle.Outputs{
			"status.claims.m1.term": "1", "status.claims.m1.note": `"sync;"`, "status.copies": api.List("m2"),
		}),
	}

	for machine, want := range map[string]int{"m2": 1, "m3": 0} {
		refs := map[string][]string{}
		addPrefetched(refs, c, machine)
		if len(refs["db:1@sha256:1"]) != want {
			t.Errorf("%s keeps %v", machine, refs)
		}
	}
}
