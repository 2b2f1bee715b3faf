package peer

import (
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/peer/audit"
)

// demote asks a node to demote itself in bob's name, and returns its refusal.
func (c *cluster) demote(i int) *api.Error {
	c.t.Helper()
	n := c.cores[i-1]
	n.answer = nil
	record := audit.Of(audit.Demotion, api.Key{Kind: "Machine", Name: n.core.Self().Name}, "")
	n.core.Step(c.now, Demote{Request: 1, Author: "user:bob", Audit: record.Encode()})
	c.run(10 * time.Second)
	if len(n.answer) != 1 {
		c.t.Fatalf("%d answers, want one", len(n.answer))
	}
	return n.answer[0].Err
}

func TestTheTrailHasOnlyTheDemotionsThatHappened(t *testing.T) {
	c := newCluster(t, 3)
	c.run(30 * time.Second)
	wantRecords := func(want int) {
		t.Helper()
		for _, n := range c.cores {
			if got := AuditTrail(n.core); len(got) != want || (want > 0 && got[0].Rev.Author != "user:bob") {
				t.Fatalf("m%d has the records %+v, want %d by bob", n.i, got, want)
			}
		}
	}

	c.cutOff(1)
	c.write(1, pod(t, "unconfirmed", "  containers: {app: {image: localhost/hello:1}}"))
	if c.demote(1) == nil {
		t.Fatal("a machine with unconfirmed entries is demoted")
	}
	c.mend()
	c.run(30 * time.Second)
	wantRecords(0)

	for i := 1; i <= 2; i++ {
		if err := c.demote(i); err != nil {
			t.Fatal(err)
		}
		wantRecords(i)
	}

	if c.demote(3) == nil {
		t.Fatal("the last manager is demoted")
	}
	c.restart(1)
	c.run(10 * time.Second)
	wantRecords(2)
	c.same("after the demotions")
}
