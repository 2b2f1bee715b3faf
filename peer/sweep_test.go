package peer

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

// TestNothingNewBeforeTheSweep shows that a starting peer admits nothing until its startup scan has
// finished. It then uses the actual reservations of running pods.
func TestNothingNewBeforeTheSweep(t *testing.T) {
	c := newCluster(t, 1)
	c.run(time.Second)
	c.write(1, pod(t, "old", hello))
	core := c.cores[0].core
	id := ""
	for pod := range c.cores[0].host.pods {
		id = pod
	}
	if !core.Holds(id, "container") || core.Holds(id, "image") || core.Holds("another", "container") {
		t.Fatalf("pod %q runs; the core holds its container: %v", id, core.Holds(id, "container"))
	}
	c.cores[0].unswept = true
	c.restart(1)
	core = c.cores[0].core
	const big = "\n  containers:\n    app: {image: localhost/hello:1, resources: {cpu: 1000m, memory: 64Mi}}\n"
	c.write(1, pod(t, "new", big))
	if s := c.status(1, "new"); len(c.cores[0].host.pods) != 1 || s["status.admitted"] != "" {
		t.Fatalf("it was admitted before the startup scan had finished: %v", s)
	}
	core.Step(c.now, engine.HostScanned{Runs: map[string]lifecycle.Reservation{id: {CPU: 900, Memory: 1 << 20}}})
	var held lifecycle.Reservation
	for _, w := range core.turn.Out.Commit.Local {
		if err := json.Unmarshal(w.Value, &held); w.Key != "held/"+id || err != nil {
			t.Fatalf("%s = %s, %v", w.Key, w.Value, err)
		}
	}
	if held.CPU != 900 || held.Memory != 64<<20 {
		t.Errorf("counted as %+v; it runs with 900m, and 64Mi were promised", held)
	}
	c.run(5 * time.Second)
	if len(c.cores[0].host.pods) != 2 {
		t.Errorf("%d pods run after the sweep, want both: %v", len(c.cores[0].host.pods), c.status(1, "new"))
	}
}

// If the machine with the restored disk gave the resources to another pod before it learns of the
// edit, the edited pod waits.
func TestAnOlderCopyGivesNothingTwice(t *testing.T) {
	c := newCluster(t, 2)
	c.run(time.Second)
	sized := func(name, cpu string) Edit {
		return pod(t, name, "\n  containers:\n    app: {image: localhost/hello:1, resources: {cpu: "+cpu+", memory: 64Mi}}\n")
	}
	c.write(1, sized("web", "100m"))
	n := c.cores[0]
	if seen, _ := n.core.See(podKey("web")); seen.Object.Results["admit"].Executor != "m1" {
		n = c.cores[1]
	}
	copied, local, high := slices.Clone(n.batch), maps.Clone(n.local), n.high
	c.write(n.i, sized("web", "1500m"))
	c.cutOff(n.i)
	n.batch, n.local, n.high, n.unsound = copied, local, high, true
	c.restart(n.i)
	c.write(n.i, sized("big", "1000m"))
	c.run(5 * time.Second)
	if c.status(n.i, "big")["status.ready"] != "true" {
		t.Fatalf("the other pod does not run: %s", c.stands("big"))
	}
	c.mend()
	c.run(5 * time.Second)
	if promised := n.core.Figures()["promised"]; promised > 2000 {
		t.Errorf("m%d has promised %dm of its 2000m: %s", n.i, promised, c.stands("web"))
	}
}

// A machine that was away has an old state when it boots. It does not start pods that run elsewhere by
// now, not even if it reads its log for long, or if another machine was away with it.
func TestBootLeavesMovedPodsAlone(t *testing.T) {
	const catchUp = 5 * time.Second // the most that a start waits
	for _, tt := range []struct {
		name           string
		machines, away int
		reading, alone time.Duration // how long they read their logs, and then reach only each other
	}{
		{"one of three", 3, 1, 0, time.Second},
		{"one of three, with a large log", 3, 1, 2 * catchUp, 0},
		{"two of five", 5, 2, 0, 200 * time.Millisecond},
	} {
		c := newCluster(t, tt.machines)
		c.run(time.Second)
		c.write(1, pod(t, "web", hello))
		home := c.home("web")
		away := []int{home, home%tt.machines + 1}[:tt.away]
		c.cutOff(away...)
		c.run(5 * time.Minute)
		before := c.starts()
		for _, i := range away {
			clear(c.cores[i-1].host.pods)
			c.cores[i-1].witness = crdt.HighWater{}
			c.restart(i)
		}
		c.now = c.now.Add(tt.reading)
		c.run(tt.alone)
		c.mend()
		c.run(catchUp + time.Second)
		if before < 2 {
			t.Errorf("%s: the pod did not move", tt.name)
		}
		if again := c.starts() - before; again > 0 {
			t.Errorf("%s: the pod was started %d more times", tt.name, again)
		}
	}
}

// A machine that boots finds that its containers have ended. It doesn't record that for pods that run elsewhere by now,
// since its result could replace that of the pod's new machine, and take the pod out of service.
func TestBootRecordsNoLossOfMovedPods(t *testing.T) {
	for _, tt := range []struct {
		name  string
		away  time.Duration
		moved bool
	}{{"after the grace", 5 * time.Minute, true}, {"within the grace", time.Second, false}} {
		c := newCluster(t, 3)
		c.run(time.Second)
		c.write(1, pod(t, "web", hello))
		home := c.home("web")
		c.cutOff(home)
		c.run(tt.away)

		n := c.cores[home-1]
		clear(n.host.pods)
		c.restart(home)
		before, _ := n.core.See(podKey("web"))
		n.core.Step(c.now, engine.Lost{Key: podKey("web"), ID: before.Object.ID, Step: "container", At: c.now, Code: api.ContainerExited})
		c.run(time.Second)
		if now, _ := n.core.See(podKey("web")); now.Object.Results["container"].Phase != lifecycle.PhaseDone {
			t.Errorf("%s: m%d recorded the loss before it knew where the pod runs", tt.name, home)
		}

		c.mend()
		c.run(10 * time.Second)
		after, _ := n.core.See(podKey("web"))
		result := after.Object.Results["container"]
		if moved := c.home("web") != home; moved != tt.moved || result.Phase != lifecycle.PhaseDone {
			t.Fatalf("%s: %s", tt.name, c.stands("web"))
		}
		if failed := result.Failures > 0; failed == tt.moved {
			t.Errorf("%s: the container has %d failures", tt.name, result.Failures)
		}
	}
}

// home returns the number of the machine where a pod runs.
func (c *cluster) home(name string) int {
	c.t.Helper()
	n, err := strconv.Atoi(strings.TrimPrefix(c.status(1, name).String("status.machine"), "m"))
	if err != nil {
		c.t.Fatal(err)
	}
	return n
}

// The log calls a pod ready until its machine reports otherwise, which it can't do at once after a boot.
func TestAPodIsNotReadyBetweenABootAndItsStart(t *testing.T) {
	c := newCluster(t, 3)
	c.run(time.Second)
	c.write(1, pod(t, "web", hello))
	c.run(10 * time.Second)
	home := c.home("web")
	other := c.cores[home%3].core
	want := func(when string, verdict lifecycle.State) {
		t.Helper()
		if seen, _ := other.See(podKey("web")); seen.Eval.Verdict != verdict {
			t.Errorf("%s: the pod is %s, want %s", when, seen.Eval.Verdict, verdict)
		}
	}

	machine := c.cores[home-1].core.Self().ID
	other.Step(c.now, Membership{Machine: machine, Alive: false})
	other.Step(c.now, Membership{Machine: machine, Alive: true})
	want("its machine has just returned", lifecycle.Progressing)
	c.run(7 * time.Second)
	want("its machine has had the time to report", lifecycle.Converged)

	// The check of the containers has begun when their end is reported.
	own := c.cores[home-1].core
	before, _ := own.See(podKey("web"))
	own.Step(c.now, engine.Again{Key: podKey("web"), Step: "container"})
	own.Ready()
	own.Step(c.now, engine.Lost{Key: podKey("web"), ID: before.Object.ID, Step: "container", At: c.now, Code: api.ContainerExited})
	if now, _ := own.See(podKey("web")); now.Object.Status().Bool("status.ready") {
		t.Error("the log calls the pod ready while its containers start again")
	}
	c.run(time.Second)
	want("its containers run again", lifecycle.Converged)
}
