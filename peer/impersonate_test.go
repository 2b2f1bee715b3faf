package peer

import (
	"testing"
	"time"

	"starling.dev/starling/kinds"
	podkind "starling.dev/starling/kinds/pod"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
)

// A member claims, in the name of the machine that runs a pod, that the pod's volume has
// another version. The claim has no effect.
func TestNobodySpeaksForAnotherMachine(t *testing.T) {
	c := newCluster(t, 3)
	c.run(20 * time.Second)
	c.write(1, pod(t, "web", "  containers: {app: {image: localhost/hello:1, mounts: {data: {path: /data}}}}\n  volumes: {data: {type: directory}}\n"))
	key := api.Key{Kind: "Pod", Namespace: "default", Name: "web"}
	seen, _ := c.cores[0].core.See(key)
	volume := c.status(1, "web").String("status.volumes.web-data")
	reg, ok := seen.Folded.Register("storage")
	if !ok || volume == "" {
		t.Fatalf("the pod has no volume: %v", seen.Eval.Steps)
	}
	bad := c.otherThan(reg.Executor)
	reg.Outputs = map[string]string{"status.volumes.web-data": api.Str("/")}
	c.claim(bad, crdt.Change{
		Object: crdt.Ref(key), Incarnation: seen.Folded.ID(), Author: "loop:" + podkind.LoopVolume, HLC: uint64(c.now.UnixMilli()) << 16,
		Ops: []crdt.Op{{Kind: crdt.OpResult, Path: "storage", Register: &reg}},
	})
	for i, n := range c.cores {
		if got := c.status(i+1, "web").String("status.volumes.web-data"); n != bad && got != volume {
			t.Errorf("on m%d the volume is %s, want %s", n.i, got, volume)
		}
	}
}

// otherThan returns a node that is not the given machine.
func (c *cluster) otherThan(m crdt.MachineID) *node {
	if c.cores[0].core.turn.Self.ID == m {
		return c.cores[1]
	}
	return c.cores[0]
}

// A member claims to have done a step that another machine did, and never releases it. The pod
// stays ready where it is.
func TestClaimsDontTakeAPodOver(t *testing.T) {
	for _, step := range []string{"network", "container"} {
		c := newCluster(t, 3)
		c.run(20 * time.Second)
		c.write(1, pod(t, "web", plainPod))
		key := api.Key{Kind: "Pod", Namespace: "default", Name: "web"}
		seen, _ := c.cores[0].core.See(key)
		reg, _ := seen.Folded.Register(step)
		home, bad := reg.Executor, c.otherThan(reg.Executor)
		for _, n := range c.cores {
			c.cut[[2]int{n.i, bad.i}] = true // it ignores the others
		}
		reg.Attempt, reg.Executor = reg.Attempt+1, bad.core.turn.Self.ID
		c.claim(bad, crdt.Change{
			Object: crdt.Ref(key), Incarnation: seen.Folded.ID(), Author: "loop:" + kinds.Catalog().StepOwner("Pod", step), HLC: uint64(c.now.UnixMilli()) << 16,
			Ops: []crdt.Op{{Kind: crdt.OpResult, Path: step, Register: &reg}},
		})
		for _, n := range c.cores {
			if o, _ := n.core.See(key); n != bad && (o.Eval.Verdict != "converged" || o.Object.Results[step].Executor != c.cores[0].core.turn.Trust.NameOf(home)) {
				t.Errorf("%s: m%d sees the pod %s, with the step done by %s", step, n.i, o.Eval.Verdict, o.Object.Results[step].Executor)
			}
		}
	}
}
