package peer

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/registry"
)

// Pods outside of the percentage run the last revision that was rolled out to all pods, and no later one. Each pod names its revision.
func TestPreviousRevision(t *testing.T) {
	c := newCluster(t, 1)
	c.run(3 * time.Second)
	tag := func(n int) {
		c.write(1, deploy(t, "web", strings.Replace(threePods, "hello:2", fmt.Sprint("hello:", n), 1)))
	}
	percent := func(n int) { c.patch(1, api.Fields{"lifecycle.percent": api.Int(n), "lifecycle.paused": "false"}) }
	pause := func(int) { c.patch(1, api.Fields{"lifecycle.paused": "true"}) }
	for _, step := range []struct {
		do       func(int)
		n        int
		want     string
		revision string // that slot 2 runs
	}{
		{tag, 1, "0:1 1:1 2:1", "1"},
		{percent, 34, "0:1 1:1 2:1", "1"}, // there is no other revision yet
		{tag, 2, "0:2 1:1 2:1", "1"},
		{tag, 3, "0:3 1:3 2:3", "3"},      // the percentage ends with its rollout
		{percent, 34, "0:3 1:1 2:1", "1"}, // 2 never ran everywhere
		{percent, 100, "0:3 1:3 2:3", "3"},
		{pause, 0, "0:3 1:3 2:3", "3"},
		{tag, 4, "0:3 1:3 2:3", "3"},
		{tag, 5, "0:3 1:3 2:3", "3"},
		{percent, 34, "0:5 1:3 2:3", "3"},
	} {
		step.do(step.n)
		c.run(20 * time.Second)
		c.wantPods(1, strings.Fields(step.want)...)
		c.wantVerdict(1, lifecycle.Converged)
		for _, s := range c.cores[0].core.List("Pod") {
			if f := s.Object.Fields; f.Int("spec.parent.slot") == 2 && f["spec.parent.revision"] != step.revision {
				t.Errorf("slot 2 names revision %s, want %s", f["spec.parent.revision"], step.revision)
			}
		}
	}
}

// TestPreviousRevisionAfterPartition shows that a rollout continues from the version that was in effect
// before the latest edit, whatever the numbers of concurrent revisions.
func TestPreviousRevisionAfterPartition(t *testing.T) {
	for _, tt := range []struct {
		edits []int // machine of each edit
		want  string
	}{
		{[]int{1, 1, 3}, "0:4 1:3 2:3"},
		{[]int{1, 3}, "0:3 1:2 2:2"},
		{[]int{3, 1, 1}, "0:4 1:3 2:3"},
	} {
		c := newCluster(t, 3)
		c.run(3 * time.Second)
		c.write(1, deploy(t, "web", strings.Replace(threePods, "hello:2", "hello:1", 1)))
		c.cutOff(3)
		for i, at := range tt.edits {
			c.write(at, deploy(t, "web", strings.Replace(threePods, "hello:2", fmt.Sprint("hello:", i+2), 1)))
		}
		c.mend()
		c.run(20 * time.Second)
		c.patch(1, api.Fields{"lifecycle.percent": api.Int(34)})
		c.run(20 * time.Second)
		c.wantPods(1, strings.Fields(tt.want)...)
	}
}

// TestRevisionsFollowTheHistory shows that the revisions of a rollout continue from the last snapshot, at a
// cost that does not depend on the length of the history.
func TestRevisionsFollowTheHistory(t *testing.T) {
	c := newCluster(t, 1)
	c.run(3 * time.Second)
	all, err := registry.Kinds()
	if err != nil {
		t.Fatal(err)
	}
	kind := all["Deployment"]
	costs := map[int]float64{}
	var before engine.Seen
	for i := range 41 {
		if i%3 == 1 {
			c.patch(1, api.Fields{"lifecycle.percent": api.Int(50 * (i % 2))})
		} else {
			c.write(1, deploy(t, "web", strings.Replace(threePods, "hello:2", fmt.Sprint("hello:", i), 1)))
		}
		now := c.deployment(1)
		if want := kind.Revisions(now.Folded, nil, lifecycle.Revisions{}); !reflect.DeepEqual(now.Object.Revisions, want) {
			t.Fatalf("after %d edits the revisions are %+v, want %+v", i, now.Object.Revisions, want)
		}
		if i > 0 {
			costs[i] = testing.AllocsPerRun(10, func() { kind.Revisions(now.Folded, before.Folded, before.Object.Revisions) })
		}
		before = now
	}
	if costs[38] > costs[2]+10 {
		t.Errorf("an edit makes %v allocations after 38 others, and %v after 2", costs[38], costs[2])
	}
}

// A deployment has its address as soon as it has a port, and keeps it.
func TestDeploymentHasAnAddress(t *testing.T) {
	c := newCluster(t, 3)
	c.run(3 * time.Second)
	c.write(1, deploy(t, "web", threePods))
	c.run(3 * time.Second)
	address := ""
	for _, ports := range []string{"{http: 8080}", "{http: 8080, metrics: 9090}"} {
		c.write(1, deploy(t, "web", strings.Replace(threePods, "resources:", "ports: "+ports+", resources:", 1)))
		c.run(10 * time.Second)
		c.wantVerdict(1, lifecycle.Converged)
		got := c.deployment(2).Object.Status().String("status.address")
		if got == "" || address != "" && got != address {
			t.Errorf("with the ports %s the address is %q, and was %q", ports, got, address)
		}
		address = got
	}
}
