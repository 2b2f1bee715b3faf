package peer

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/peer/wire"
)

// withLongFormerLog returns a cluster in which m1 was demoted with a log that exceeds one answer. The member m4 is cut off, and lacks
// that log.
func withLongFormerLog(t *testing.T) *cluster {
	c := newCluster(t, 4)
	c.run(30 * time.Second)
	if err := c.demote(4); err != nil {
		t.Fatal(err)
	}

	c.cutOff(4)
	value := strings.Repeat("x", 60_000)
	for i := range 8 {
		var edits []Edit
		for j := range ServeLimit / 6 / len(value) {
			key := api.Key{Kind: "Config", Namespace: "default", Name: fmt.Sprintf("c%d-%d", i, j)}
			edits = append(edits, Edit{Kind: EditApply, Key: key, Fields: api.Fields{"spec.values.a": api.Str(value)}})
		}
		if a := c.write(1, edits...); a.Err != nil {
			t.Fatal(a.Err, a.Err.Problems)
		}
	}
	if err := c.demote(1); err != nil {
		t.Fatal(err)
	}
	return c
}

func TestAMemberFetchesALongFormerLogFromAManager(t *testing.T) {
	c := withLongFormerLog(t)
	sent := 0
	c.tamper = func(_ *node, m wire.Message) wire.Message {
		if push, ok := m.(wire.Push); ok {
			for _, raw := range push.Batches {
				sent += len(raw)
			}
		}
		return m
	}

	// At first m4 reaches only m1, which can't prove its log in one message.
	delete(c.cut, [2]int{1, 4})
	delete(c.cut, [2]int{4, 1})
	c.connect()
	c.run(30 * time.Second)
	if n := len(c.cores[3].core.Objects("Config")); n > 0 {
		t.Errorf("the member takes %d objects without a proof", n)
	}
	if sent > 2*ServeLimit {
		t.Errorf("the member fetches %d MiB that it can't use", sent>>20)
	}

	c.mend()
	c.run(10 * time.Second)
	c.same("with a manager")
}
