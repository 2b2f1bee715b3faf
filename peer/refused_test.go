package peer

import (
	"fmt"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/peer/identity"
)

// A removed machine's entries are refused although its results have the highest attempts. Other
// machines repeat the steps once.
func TestRefusedResultsAreOutnumbered(t *testing.T) {
	c := newCluster(t, 3)
	c.run(3 * time.Second)
	for i := range 8 {
		for _, cpu := range []string{"100m", "110m", "120m", "130m"} {
			c.write(1, pod(t, fmt.Sprintf("web%d", i), fmt.Sprintf("\n  containers:\n    app: {image: 'localhost/hello:1', resources: {cpu: %s, memory: 64Mi}}\n", cpu)))
		}
	}
	refused := 0
	for i := range 8 {
		seen, _ := c.cores[0].core.See(podKey(fmt.Sprintf("web%d", i)))
		if r := seen.Object.Results["schedule"]; r.Executor == "m3" && r.Attempt > 2 {
			refused++
		}
	}
	if refused == 0 {
		t.Fatal("m3 placed none of the pods")
	}
	before := c.cores[0].core.Figures()["entries"]
	c.cutOff(3)
	c.remove(1, 3)
	c.run(20 * time.Second)
	for i := range 8 {
		name := fmt.Sprintf("web%d", i)
		if s := c.status(1, name); s["status.ready"] != "true" {
			t.Errorf("%s: %s", name, c.stands(name))
		}
		for _, n := range c.cores[:2] {
			seen, _ := n.core.See(podKey(name))
			for step, r := range seen.Object.Results {
				if r.Executor != "m1" && r.Executor != "m2" {
					t.Errorf("step %s of %s counts as done by %s, seen from m%d", step, name, r.Executor, n.i)
				}
			}
		}
	}
	if a, b := c.cores[0].core.replica.State().Hash(), c.cores[1].core.replica.State().Hash(); a != b {
		t.Errorf("m1 has state %v, m2 has %v", a, b)
	}
	if c.cores[0].rebuilt == 0 || c.cores[1].rebuilt == 0 {
		t.Error("what m3 had written was not judged again")
	}
	if n := c.cores[0].core.Figures()["entries"] - before; n > 150 {
		t.Errorf("%d entries were written to do again what m3 had done", n)
	}
}

// The machine that removes another lacks its latest results. Peers that have them rejudge them
// without folding their logs again, and reach the same state as a restart.
func TestRemovalByALaggard(t *testing.T) {
	c := newCluster(t, 3)
	c.run(3 * time.Second)
	for i := range 8 {
		c.write(2, pod(t, fmt.Sprintf("web%d", i), hello))
	}
	c.cutOff(1)
	known := c.cores[0].core.CutOf(c.cores[2].core.turn.Self.ID)
	for i := range 8 {
		c.write(2, Edit{Kind: EditPatch, Key: podKey(fmt.Sprintf("web%d", i)), Fields: api.Fields{"spec.containers.app.args": `["2"]`}})
	}
	c.run(5 * time.Second)
	by, id := c.cores[0], c.cores[2].core.turn.Self.ID
	if c.cores[1].core.CutOf(id)[ownLog(c.cores[2].core)].Seq <= known[ownLog(c.cores[2].core)].Seq {
		t.Fatal("m3 wrote nothing that m1 has not heard of")
	}
	by.core.Step(c.now, Manage{Do: func(log *identity.Log, now time.Time) error {
		_, err := log.RemoveMachine(by.key, identity.ClockAt(now), identity.Remove{Machine: id, Cut: by.core.CutOf(id)})
		return err
	}})
	clear(c.cut)
	c.cutOff(3)
	c.connect()
	c.run(10 * time.Second)
	for _, n := range c.cores[:2] {
		if n.rebuilt > 0 {
			t.Errorf("m%d folded its log again", n.i)
		}
	}
	same(t, c.cores[0], c.cores[1])
	state := c.cores[1].core.StateHash()
	c.restart(2)
	if c.cores[1].core.StateHash() != state {
		t.Error("a start comes to another state")
	}
}

// leave makes a machine leave the cluster.
func (c *cluster) leave(i int) {
	n := c.cores[i-1]
	n.core.Step(c.now, Manage{Request: 9, Do: func(log *identity.Log, now time.Time) error {
		_, err := log.RemoveMachine(n.key, identity.ClockAt(now), identity.Remove{Machine: n.core.turn.Self.ID, Cut: n.core.CutOf(n.core.turn.Self.ID)})
		return err
	}})
}

// Entries that a machine writes after it left are refused. No peer has to fold its log again, since
// the cut covers all earlier entries.
func TestLeavingCostsNothing(t *testing.T) {
	c := newCluster(t, 3)
	c.run(3 * time.Second)
	c.write(1, pod(t, "web", hello))
	n := c.cores[2]
	c.leave(3)
	n.core.Step(c.now, Write{Request: 1, Author: "user:alice", Edits: []Edit{pod(t, "late", hello)}})
	c.run(5 * time.Second)
	for _, other := range c.cores[:2] {
		if other.rebuilt > 0 {
			t.Errorf("m%d folded its log again", other.i)
		}
		if _, ok := other.core.See(podKey("late")); ok {
			t.Errorf("m%d has a pod that was made after its machine left", other.i)
		}
		if own := ownLog(n.core); other.core.Heads()[own] != n.core.Heads()[own] {
			t.Errorf("m%d lacks entries of m3, refused or not", other.i)
		}
	}
}
