package volume_test

import (
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

type noPods struct{ volume.Pods }

func (noPods) Users(lifecycle.Cluster, api.Key) []volume.User { return nil }

// pairedCluster has a synchronous volume on a, whose copy belongs on b. That has just reported a lack.
func pairedCluster() (*kindtest.Cluster, *lifecycle.Object) {
	c := kindtest.NewCluster()
	c.All[1].Results["inventory"] = lifecycle.Result{Started: c.Time, Outputs: api.Fields{
		"status.version": `"1"`, level.Field: api.Int(level.Floor), level.FieldNoSync: `"no module"`,
	}}
	status := api.Fields{"status.claims.a.machine": `"a"`, "status.claims.a.term": "1", "status.claims.a.note": `"sync;"`}
	status["status.copies"] = api.List("b")
	o := &lifecycle.Object{
		Key: volume.Key("default", "data"), Fields: api.Fields{"spec.sync": "true", "spec.copies": "1"},
		Results: map[string]lifecycle.Result{volume.StepHold: {Outputs: status}},
	}
	c.All = append(c.All, o)
	return c, o
}

func TestOnlyALastingLackReplacesASynchronousCopy(t *testing.T) {
	c, o := pairedCluster()
	stays := func() bool { return slices.Contains(volume.Kind(noPods{}).Derive(o, c).Strings("spares"), "b") }
	if !stays() {
		t.Fatal("the copy is replaced at once")
	}

	c.Time = c.Wakes[0]
	if stays() {
		t.Error("the copy is never replaced")
	}

	o.Results[volume.StepHold].Outputs["status.loops.volume.sync.machine"] = `"b"`
	if !stays() {
		t.Error("a connected copy is replaced")
	}
}

func TestMembersKeepNoSynchronousVolume(t *testing.T) {
	c, _ := pairedCluster()
	c.Dead["a"] = lifecycle.Member{Alive: true, Untrusted: true}
	if got := volume.SyncLack(c, "a"); !strings.Contains(got, "is a member") {
		t.Errorf("a %s, want that it is a member", got)
	}
}

func TestBothMachinesOfASynchronousVolumeStayManagers(t *testing.T) {
	c, _ := pairedCluster()
	for machine, refused := range map[string]bool{"a": true, "b": true, "c": false} {
		if err := volume.CheckNoSyncOn(c, machine, "the rank manager"); (err != nil) != refused {
			t.Errorf("%s: %v", machine, err)
		}
	}
}
