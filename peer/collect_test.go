package peer

import (
	"syscall"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/replica"
)

// brief makes machines collect objects after a few seconds.
var brief = replica.Retention{Keep: time.Hour, Every: time.Second, Hold: 3 * time.Second}

// rolled scales a deployment up and down, so that pods come and go.
func rolled(t testing.TB, c *cluster, times int) {
	for range times {
		for _, replicas := range []int{3, 1} {
			if a := c.patch(1, api.Fields{"spec.replicas": api.Int(replicas)}); a.Err != nil {
				t.Fatal(a.Err)
			}
			c.run(3 * time.Second)
		}
	}
}

// counts returns the number of entries about pods that have content, and of known pod names.
func (n *node) counts() (content, names int) {
	for _, b := range n.batch {
		for _, raw := range b.Changes {
			if ch, err := crdt.DecodeChange(raw); err == nil && ch.Object.Kind == "Pod" {
				content++
			}
		}
	}
	for _, ref := range n.core.replica.State().Refs() {
		if ref.Kind == "Pod" {
			names++
		}
	}
	return content, names
}

// Only stubs remain of the pods that a deployment made and deleted: on every machine, after a
// restart, and on a machine that was away meanwhile.
func TestChildrenAreCollected(t *testing.T) {
	c := newCluster(t, 3)
	c.retention = brief
	for i := range c.cores {
		c.restart(i + 1)
	}
	c.run(3 * time.Second)
	if a := c.write(2, deploy(t, "web", threePods)); a.Err != nil {
		t.Fatal(a.Err)
	}
	c.run(5 * time.Second)
	rolled(t, c, 2)
	c.cutOff(3)
	rolled(t, c, 2)
	c.run(20 * time.Second)
	if content, names := c.cores[0].counts(); names != 1 || content > 40 {
		t.Errorf("of pods %d entries and %d names are left, want those of 1 pod", content, names)
	}
	c.wantPods(1, "0:2")
	c.mend()
	c.run(40 * time.Second)
	for i, n := range c.cores {
		content, names := n.counts()
		if names != 1 || content > 40 || len(n.core.replica.State().Waiting()) > 0 {
			t.Errorf("m%d has %d entries and %d names of pods; %d changes wait", i+1, content, names, len(n.core.replica.State().Waiting()))
		}
		if pods := c.cores[i].core.Figures()["objects"]; pods != 5 {
			t.Errorf("m%d keeps an eye on %d objects", i+1, pods)
		}
		c.wantPods(i+1, "0:2")
	}
	same(t, c.cores[0], c.cores[1], c.cores[2])
	for i := range c.cores {
		c.restart(i + 1)
	}
	c.run(10 * time.Second)
	same(t, c.cores[0], c.cores[1], c.cores[2])
	c.wantPods(3, "0:2")
	if _, names := c.cores[2].counts(); names != 1 {
		t.Errorf("%d names of pods after a start", names)
	}
	if left := c.cores[2].core.Figures()["collected"]; left != 0 {
		t.Errorf("%d incarnations are remembered still", left)
	}
}

// A deleted object stays known during its hold, whatever else is compacted, and also if its machine
// boots with a clock that is behind.
func TestHoldLasts(t *testing.T) {
	for _, behind := range []time.Duration{0, 1000 * time.Hour} {
		c := newCluster(t, 1)
		c.retention = replica.Retention{Budget: 1, Keep: time.Second, Every: time.Second, Hold: time.Minute}
		c.restart(1)
		c.run(3 * time.Second)
		if a := c.write(1, deploy(t, "web", threePods)); a.Err != nil {
			t.Fatal(a.Err)
		}
		c.run(5 * time.Second)
		rolled(t, c, 1)
		c.now = c.now.Add(-behind)
		c.restart(1)
		c.run(40 * time.Second)
		if _, names := c.cores[0].counts(); names != 3 {
			t.Errorf("%d names of pods are known within the hold, want 3", names)
		}
		c.run(40 * time.Second)
		if _, names := c.cores[0].counts(); names != 1 {
			t.Errorf("%d names of pods are known after the hold, want 1", names)
		}
	}
}

// Earlier incarnations of a name are collected while another one has it.
func TestPredecessorsAreCollected(t *testing.T) {
	c := newCluster(t, 1)
	c.retention = replica.Retention{Every: time.Second, Hold: 20 * time.Second}
	c.restart(1)
	c.run(3 * time.Second)
	if a := c.write(1, deploy(t, "web", threePods)); a.Err != nil {
		t.Fatal(a.Err)
	}
	c.run(3 * time.Second)
	core := c.cores[0].core
	lives := func() (n int) {
		for _, ref := range core.replica.State().Refs() {
			if ref.Kind == "Pod" {
				n += len(core.replica.State().Incarnations(ref))
			}
		}
		return n
	}
	for _, replicas := range []int{1, 3, 1, 3} { // faster than the hold
		if a := c.patch(1, api.Fields{"spec.replicas": api.Int(replicas)}); a.Err != nil {
			t.Fatal(a.Err)
		}
		c.run(3 * time.Second)
	}
	if lives() < 5 {
		t.Fatalf("%d pods are known, want 3 and some before them", lives())
	}
	c.run(40 * time.Second)
	if lives() != 3 {
		t.Errorf("%d pods are known, want 3", lives())
	}
}

// The log shrinks as usual after all clocks were years ahead, although what is written later about a
// name or an attempt from that time is ordered after it.
func TestNothingIsKeptForAClockThatWasAhead(t *testing.T) {
	var usual [3]int
	for _, ahead := range []time.Duration{0, 1000 * 24 * time.Hour} {
		c := newCluster(t, 1)
		c.retention = replica.Retention{Budget: 1, Keep: 5 * time.Second, Every: time.Second, Hold: 15 * time.Second}
		c.now = c.now.Add(ahead)
		c.restart(1)
		c.run(3 * time.Second)
		if a := c.write(1, deploy(t, "web", threePods)); a.Err != nil {
			t.Fatal(a.Err)
		}
		rolled(t, c, 1)
		c.now = c.now.Add(-ahead)
		c.restart(1)
		rolled(t, c, 3)
		c.run(40 * time.Second)
		var left [3]int // entries, pods and their incarnations
		for _, b := range c.cores[0].batch {
			for _, raw := range b.Changes {
				if !crdt.IsStub(raw) {
					left[0]++
				}
			}
		}
		state := c.cores[0].core.replica.State()
		for _, ref := range state.Refs() {
			if ref.Kind == "Pod" {
				left[1]++
				left[2] += len(state.Incarnations(ref))
			}
		}
		if ahead == 0 {
			usual = left
		} else if left != usual {
			t.Errorf("%v entries, pods and incarnations remain, want %v", left, usual)
		}
	}
}

// A machine that was away for longer than the hold still runs pods that all others have forgotten.
// It undoes them, and no pod comes back to life.
func TestLateMachineUndoesCollectedPods(t *testing.T) {
	c := newCluster(t, 3)
	c.retention = brief
	for i := range c.cores {
		c.restart(i + 1)
	}
	c.run(3 * time.Second)
	if a := c.write(1, deploy(t, "web", threePods)); a.Err != nil {
		t.Fatal(a.Err)
	}
	c.run(5 * time.Second)
	if c.cores[2].core.Figures()["effects"] == 0 {
		t.Fatal("nothing runs on the last machine")
	}
	c.cutOff(3)
	if a := c.write(1, Edit{Kind: EditDelete, Key: deploymentKey("web")}); a.Err != nil {
		t.Fatal(a.Err)
	}
	c.run(5 * time.Minute) // until the voters declare the machine silent
	c.mend()
	c.run(time.Minute)
	for i, n := range c.cores {
		if content, names := n.counts(); names != 0 || n.core.Figures()["effects"] != 0 || n.core.Figures()["promised"] != 0 {
			t.Errorf("m%d has %d entries and %d names of pods, %d things made for them, and %dm promised", i+1, content, names,
				n.core.Figures()["effects"], n.core.Figures()["promised"])
		}
	}
	same(t, c.cores[0], c.cores[1], c.cores[2])
}

// BenchmarkCollection measures what is left of 1,000 pods that a deployment made and deleted.
func BenchmarkCollection(b *testing.B) {
	for b.Loop() {
		c := newCluster(b, 1)
		c.run(3 * time.Second)
		if a := c.write(1, deploy(b, "web", threePods)); a.Err != nil {
			b.Fatal(a.Err)
		}
		c.run(3 * time.Second)
		measure := func(when string) {
			n := c.cores[0]
			content, _ := n.counts()
			size, _ := n.size()
			pods := 0
			for _, ref := range n.core.replica.State().Refs() {
				if ref.Kind == "Pod" {
					pods += len(n.core.replica.State().Incarnations(ref))
				}
			}
			begin := cpuTime(b)
			for range 9 {
				c.restart(1)
			}
			b.ReportMetric(float64((cpuTime(b)-begin).Microseconds())/9, "CPU-us-to-start-"+when)
			b.ReportMetric(float64(n.core.Checkpoint().Size()), "B-state-"+when)
			b.ReportMetric(float64(size), "B-log-"+when)
			b.ReportMetric(float64(content), "entries-"+when)
			b.ReportMetric(float64(pods), "pods-"+when)
		}
		measure("at-first")
		for range 100 {
			for _, replicas := range []int{13, 3} {
				c.patch(1, api.Fields{"spec.replicas": api.Int(replicas), "spec.surge": api.Int(10)})
				c.run(time.Second)
			}
		}
		measure("before")
		c.retention = brief
		c.restart(1)
		c.run(30 * time.Second)
		measure("after")
	}
}

// cpuTime returns the CPU time of this process, which other load on the machine does not affect.
func cpuTime(b *testing.B) time.Duration {
	b.Helper()
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}
