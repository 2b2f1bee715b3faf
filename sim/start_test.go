package sim

import (
	"fmt"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/sim/specs"
)

// TestThousandPods shows that pods start in parallel. A thousand pods that are written at once must
// be ready within 1.1 times the critical path. This is the longest chain of steps of any pod,
// measured by its actions on the simulated hosts. All times are virtual.
func TestThousandPods(t *testing.T) {
	s := startPods(t, 5, 1000)
	t.Logf("%v", s)
	if s.ratio() > 1.1 {
		t.Errorf("%v; want at most 1.10 x", s)
	}
}

// BenchmarkThousandPods reports the ratio to the critical path, and the cost of the simulation.
func BenchmarkThousandPods(b *testing.B) {
	for b.Loop() {
		s := startPods(b, 5, 1000)
		b.ReportMetric(s.ratio(), "x-critical-path")
		b.ReportMetric(s.took.Seconds()*1000, "virtual-ms")
	}
}

// started holds how long some pods took to be ready, and the critical path of the slowest one.
type started struct{ took, critical time.Duration }

func (s started) ratio() float64 { return float64(s.took) / float64(s.critical) }

func (s started) String() string {
	return fmt.Sprintf("all are ready after %v, %.3f x the critical path of %v", s.took, s.ratio(), s.critical)
}

// startPods writes all pods in one change set, on a calm cluster where nobody else acts.
func startPods(tb testing.TB, peers, pods int) started {
	tb.Helper()
	took := map[api.Key]map[string]time.Duration{}
	h := hooks{weather: func(w *weather) { w.edit = 0 }, acting: func(a turn.Action, d time.Duration) {
		key := a.Inputs.Key
		if took[key] == nil {
			took[key] = map[string]time.Duration{}
		}
		took[key][a.Step.Name] += d
	}}
	w, err := newWorld(Config{Seed: 1, Peers: peers, Duration: time.Minute, Calm: true}, h)
	if err != nil {
		tb.Fatal(err)
	}
	for _, m := range w.machines {
		m.start()
	}
	w.runFor(2 * warmUp)
	var edits []peer.Edit
	for i := range pods {
		edits = append(edits, peer.Edit{Kind: peer.EditApply, Key: api.Key{Kind: "Pod", Namespace: "default", Name: fmt.Sprint("s", i)}, Fields: api.Fields{
			"spec.containers.app.image": api.Str(specs.ImageGood),
		}})
	}
	begun := w.now
	w.people.write(w.machines[0], "apply all", edits...)
	for w.violation == nil && w.now-begun < time.Minute && !w.allReady(pods) {
		w.runFor(4 * time.Millisecond)
	}
	if w.violation != nil || !w.allReady(pods) {
		tb.Fatalf("not all are ready after %v: %v", w.now-begun, w.violation)
	}
	s := started{took: w.now - begun}
	g := w.kinds["Pod"].Graph.Describe()
	for _, actions := range took {
		s.critical = max(s.critical, criticalPath(g, actions))
	}
	return s
}

// allReady reports whether all pods run on the machines and are converged.
func (w *World) allReady(pods int) bool {
	running := 0
	for _, m := range w.machines {
		running += len(m.host.pods)
	}
	if running < pods {
		return false
	}
	ready := 0
	for _, o := range w.machines[0].core.List("Pod") {
		if o.Eval.Verdict == lifecycle.Converged {
			ready++
		}
	}
	return ready == pods
}

// criticalPath returns the longest chain of a lifecycle, measured by the duration of its actions.
func criticalPath(g lifecycle.Description, took map[string]time.Duration) (longest time.Duration) {
	end := map[string]time.Duration{}
	for _, n := range g.Nodes { // every edge points forwards
		for _, e := range g.Edges {
			if e.To == n.Name {
				end[n.Name] = max(end[n.Name], end[e.From])
			}
		}
		end[n.Name] += took[n.Name]
		longest = max(longest, end[n.Name])
	}
	return longest
}
