package placed

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/kinds/volume"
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

func TestOnlyASynchronousVolumeRulesOutAnOldRelease(t *testing.T) {
	const oldRelease, newRelease = "false", "true" // programs that refuse and accept every command
	for _, c := range []struct {
		name, program string
		volume        host.Volume
		accepted      bool
	}{
		{"a plain volume", oldRelease, host.Volume{}, true},
		{"sync is being turned on", oldRelease, host.Volume{Sync: true}, false},
		{"sync is being turned off", oldRelease, host.Volume{Claim: host.Claim{Sync: true}}, false},
		{"a release with sync", newRelease, host.Volume{Sync: true}, true},
	} {
		if err := checkProgram(t.Context(), c.program, []volume.State{{}, {Volume: c.volume}}); (err == nil) != c.accepted {
			t.Errorf("%s: got %v", c.name, err)
		}
	}
}

func TestOnlyAForkRulesOutAReleaseWithoutForks(t *testing.T) {
	const oldRelease, newRelease = "false", "true"
	for _, c := range []struct {
		program, fork string
		accepted      bool
	}{{oldRelease, "", true}, {oldRelease, "pr", false}, {newRelease, "pr", true}} {
		if err := checkForks(t.Context(), c.program, c.fork); (err == nil) != c.accepted {
			t.Errorf("the program %s with the fork %q: got %v, want accepted=%t", c.program, c.fork, err, c.accepted)
		}
	}
}
