package peer

import (
	"context"
	"testing"
	"time"
	"unsafe"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

const plainPod = "  containers: {app: {image: localhost/hello:1}}\n"

// After the clocks of all machines are set back by a day, new writes are replicated and failed
// steps are retried.
func TestClusterThatWasADayAhead(t *testing.T) {
	c := newCluster(t, 3)
	c.run(10 * time.Second)
	c.now = c.now.Add(24 * time.Hour)
	c.run(5 * time.Second)
	for _, n := range c.cores {
		n.host.failing = context.DeadlineExceeded
	}
	c.write(1, pod(t, "failed", plainPod))
	c.now = c.now.Add(-24 * time.Hour)
	for i, n := range c.cores {
		n.host.failing = nil
		c.restart(i + 1)
	}
	c.run(10 * time.Second)
	if a := c.write(1, pod(t, "after", plainPod)); a.HeldBy == "" {
		t.Errorf("a write after the correction is held by no other machine: %+v", a)
	}
	c.run(time.Minute)
	for _, name := range []string{"failed", "after"} {
		o, _ := c.cores[1].core.See(api.Key{Kind: "Pod", Namespace: "default", Name: name})
		if o.Eval.Verdict != "converged" {
			t.Errorf("m2: pod %s is %q, want converged", name, o.Eval.Verdict)
		}
	}
}

func (h *fakeHost) SendAlerts(context.Context, lifecycle.Inputs) (lifecycle.Outputs, error) {
	h.alertRounds++
	return nil, nil
}

// setBack returns a time as time.Now would after the clock was set back: with an earlier date, and the same monotonic reading.
func setBack(t *testing.T, now time.Time, by time.Duration) time.Time {
	t.Helper()
	after := now.Add(-by)
	(*struct {
		wall      uint64
		monotonic time.Duration
	})(unsafe.Pointer(&after)).monotonic += by
	if !after.Equal(now) || now.Round(0).Sub(after) != by {
		t.Fatalf("time.Time has another layout: %v became %v", now, after)
	}
	return after
}

func TestTimersOutlastAClockThatIsSetBack(t *testing.T) {
	for _, by := range []time.Duration{45 * time.Second, 2 * time.Hour} {
		c := newCluster(t, 1)
		monotonic := time.Now()
		c.now = monotonic.Add(c.now.Sub(monotonic) + by)
		edit := Edit{
			Kind: EditApply, Key: api.Key{Kind: "Alert", Namespace: "default", Name: "ops"},
			Fields: api.Fields{"spec.heartbeat": api.Str("${secret/alerts:url}")},
		}
		if a := c.write(1, edit); a.Err != nil {
			t.Fatal(a.Err)
		}
		c.run(20 * time.Second)

		c.now = setBack(t, c.now, by)
		before := c.cores[0].host.alertRounds
		c.run(31 * time.Second)
		if rounds := c.cores[0].host.alertRounds - before; before == 0 || rounds < 2 || rounds > 3 {
			t.Errorf("set back by %v: %d rounds of the alert before, and %d after", by, before, rounds)
		}
	}
}
