package peer

import (
	"bytes"
	"os"
	"strings"
	"testing"
	"time"

	podkind "starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

// passProbes makes the readiness probes of all running pods pass.
func (c *cluster) passProbes() {
	for _, n := range c.cores {
		for _, s := range n.core.List("Pod") {
			if status := s.Object.Status(); status.String("status.machine") == n.core.turn.Self.Name {
				h := podkind.Health{Generation: podkind.Generation(status, "app"), Report: podkind.Report{Ready: true}}
				n.core.Step(c.now, engine.Probed{Key: s.Object.Key, ID: s.Object.ID, Container: "app", Health: h})
			}
		}
	}
}

// The example of a whole shop is valid, can be planned, and comes up.
func TestExampleOfAShop(t *testing.T) {
	text, err := os.ReadFile("../examples/shop.yaml")
	if err != nil {
		t.Fatal(err)
	}
	// The API's server generates the password.
	text = bytes.Replace(text, []byte("{generate:"), []byte("{values: {password: a-reference}, generate:"), 1)
	c := newCluster(t, 3)
	c.run(3 * time.Second)
	edits := c.edits(1, string(text))
	plans, fault := c.cores[0].core.Plan("user:alice", edits)
	if fault != nil {
		t.Fatal(fault)
	}
	for i, p := range plans {
		if len(p.Steps) == 0 && edits[i].Key.Kind != "Secret" {
			t.Errorf("the plan for %s has no steps", edits[i].Key)
		}
		for _, s := range p.Steps { // what it needs is in the same file
			if strings.Contains(s.Blocked, "there is no") {
				t.Errorf("the plan for %s: %s", edits[i].Key, s.Blocked)
			}
		}
	}
	c.mustApply(1, string(text))
	for range 30 {
		c.run(time.Second)
		c.passProbes()
	}
	for _, e := range edits {
		if s, _ := c.cores[1].core.See(e.Key); s.Eval.Verdict != lifecycle.Converged {
			t.Errorf("%s is %s", e.Key, s.Eval.Verdict)
		}
	}
}
