package peer

import (
	"crypto/ed25519"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/identity"
)

// A pod that fits nowhere is not evaluated again while nothing changes, but at once when there is room.
func TestBlockedDecisionsDoNotPoll(t *testing.T) {
	c := newCluster(t, 1)
	c.run(time.Second)
	large := func(name string) Edit {
		return pod(t, name, "  containers:\n    app:\n      image: localhost/a:1\n      resources: {cpu: 1500m}\n")
	}
	c.write(1, large("one"))
	c.write(1, large("two"))
	c.run(2 * time.Minute)
	core := c.cores[0].core
	if c.status(1, "one")["status.ready"] != "true" || c.status(1, "two")["status.ready"] == "true" {
		t.Fatalf("not one of two pods runs: %v, %v", c.status(1, "one"), c.status(1, "two"))
	}
	if at := core.engine.NextWake(); !at.IsZero() && at.Sub(c.now) < 5*time.Minute {
		t.Errorf("something is looked at again in %s", at.Sub(c.now))
	}
	c.write(1, Edit{Kind: EditDelete, Key: large("one").Key})
	if c.status(1, "two")["status.ready"] != "true" {
		t.Errorf("there is room, and it is %v", c.status(1, "two"))
	}
}

// A machine that rejoins under its old name with another key reports what blocks its pods. Reports
// of the old machine are not its own.
func TestBlockedOnAMachineThatCameAgain(t *testing.T) {
	c := newCluster(t, 3)
	c.run(3 * time.Second)
	c.write(1, Edit{Kind: EditPatch, Key: api.Key{Kind: "Machine", Name: "m2"}, Fields: api.Fields{"spec.labels.disk": `"ssd"`}})
	c.write(1, pod(t, "web", strings.Replace(hello, "hello:1", "foreign:1", 1)+"  require: {disk: ssd}\n"))
	c.run(5 * time.Second)
	again := testKey("m2 again")
	first := c.cores[0]
	for _, do := range []func(*identity.Log, time.Time) error{
		func(log *identity.Log, now time.Time) error {
			id := c.cores[1].core.turn.Self.ID
			_, err := log.RemoveMachine(first.key, identity.ClockAt(now), identity.Remove{Machine: id, Cut: first.core.CutOf(id)})
			return err
		},
		func(log *identity.Log, now time.Time) error {
			rec, err := log.Sign(testKey("root"), identity.ClockAt(now), identity.Admit{PublicKey: again.Public().(ed25519.PublicKey), Name: "m2"})
			if err == nil {
				_, err = log.Add(rec.Bytes())
			}
			return err
		},
	} {
		first.core.Step(c.now, Manage{Request: 9, Do: do})
		c.run(5 * time.Second)
	}
	n := &node{i: 2, key: again, local: map[string][]byte{}, host: newFakeHost("m2")}
	for k := 0; first.local[AuthKey(k)] != nil; k++ {
		n.local[AuthKey(k)] = first.local[AuthKey(k)]
	}
	c.cores[1] = n
	n.core = first.core
	c.restart(2)
	c.run(time.Minute)
	for i := range c.cores {
		seen, _ := c.cores[i].core.See(webKey)
		if image, _ := seen.Eval.Step("image"); seen.Eval.Verdict == lifecycle.Progressing {
			t.Errorf("m%d finds the pod %s on %s: image is %s for %q", i+1, seen.Eval.Verdict, seen.Object.Status().String("status.machine"), image.State, image.For)
		}
	}
}
