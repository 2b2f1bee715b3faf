package lifecycle

import (
	"testing"
	"time"
)

// carried returns a graph in which a container requires a network, and the environment of a
// machine. Every machine is alive, and nothing runs.
func carried(t *testing.T, effects func(step string) bool) (*Graph, Env) {
	t.Helper()
	g, err := parseGraph(`
		step home      decides on=executor writes=status.machine reads=spec.size
		step network   acts undo requires=home
		step container acts undo requires=network
		target running requires=container`, map[string]bool{}, func(Step, Inputs) Outputs { return nil })
	if err != nil {
		t.Fatal(err)
	}
	return g, Env{
		Self: "a", Executor: "c", Now: time.Unix(0, 0),
		Member: func(string) Member { return Member{Alive: true} }, Removed: func(string) bool { return false },
		Running: func(string) (Running, bool) { return Running{}, false }, Adopt: func(string) bool { return false },
		Effects: effects, MayRetry: func(string) bool { return false },
	}
}

// TestWhatCarriesStays shows that a network stays as long as a container on this machine requires
// it, even if another machine has since written the network's result and the object has no machine
// at the moment. On deletion the container is undone first.
func TestWhatCarriesStays(t *testing.T) {
	made := map[string]bool{"network": true, "container": true}
	g, env := carried(t, func(step string) bool { return made[step] })
	o := &Object{Results: map[string]Result{
		"network":   {Attempt: 2, Phase: PhaseDone, Executor: "b"},
		"container": {Attempt: 1, Phase: PhaseDone, Executor: "a"},
	}}
	if e := g.Evaluate(o, "running", env); len(e.Run) > 0 {
		t.Errorf("%s runs (undo %v); want nothing: it belongs nowhere", e.Run[0].Step.Name, e.Run[0].Undo)
	}
	for _, want := range []string{"container", "network"} {
		e := g.Evaluate(o, Deleted, env)
		if len(e.Run) != 1 || e.Run[0].Step.Name != want || !e.Run[0].Undo {
			t.Fatalf("on deletion %+v; want the %s to be undone, alone", e.Run, want)
		}
		made[want] = false
		o.Results[want] = Result{Attempt: 3, Phase: PhaseUndone, Executor: "a"}
	}
}

// TestOneOfTwoContinues shows what happens if two machines have started an object while the cluster
// was partitioned, and an edit then leaves no machine that fits. The object stays on the machine
// that its results name. The other machine undoes what it made, although status.machine names it.
func TestOneOfTwoContinues(t *testing.T) {
	made := map[string]map[string]bool{"a": {"network": true, "container": true}, "b": {"network": true, "container": true}}
	o := &Object{Results: map[string]Result{
		"network":   {Attempt: 2, Phase: PhaseDone, Executor: "b"},
		"container": {Attempt: 1, Phase: PhaseDone, Executor: "b"},
	}}
	evaluate := func(self string) Evaluation {
		g, env := carried(t, func(step string) bool { return made[self][step] })
		env.Self, env.Machine = self, "a"
		return g.Evaluate(o, "running", env)
	}
	o.Results["home"] = Result{
		Attempt: 2, Phase: PhaseFailed, Executor: "c", Reads: evaluate("c").Run[0].Reads,
		Outputs: map[string]string{"status.machine": `"a"`},
	}
	for _, want := range []string{"container", "network"} {
		e := evaluate("a")
		if len(e.Run) != 1 || e.Run[0].Step.Name != want || !e.Run[0].Undo || !e.Run[0].Stray {
			t.Fatalf("a does %+v; want it to undo its %s, alone", e.Run, want)
		}
		made["a"][want] = false
		if e := evaluate("b"); len(e.Run) > 0 {
			t.Fatalf("b does %+v; want nothing: it continues there", e.Run)
		}
	}
}

// TestWhatFailsHereContinuesThere shows what happens if two machines have started an object, and its
// own machine can't set up the network again. The container on the other machine continues, and this
// machine undoes its own.
func TestWhatFailsHereContinuesThere(t *testing.T) {
	made := map[string]bool{"container": true}
	g, env := carried(t, func(step string) bool { return made[step] })
	env.Machine = "a"
	o := &Object{Results: map[string]Result{"container": {Attempt: 1, Phase: PhaseDone, Executor: "b"}}}
	done := func(step string, as string, r Result) {
		env.Self = as
		for _, run := range g.Evaluate(o, "running", env).Run {
			if run.Step.Name == step {
				r.Reads = run.Reads
			}
		}
		r.Executor, r.Attempt = as, 1
		o.Results[step] = r
	}
	done("home", "c", Result{Phase: PhaseDone, Outputs: map[string]string{"status.machine": `"a"`}})
	done("network", "a", Result{Phase: PhaseFailed, RetryAt: env.Now.Add(time.Second)})
	e := g.Evaluate(o, "running", env)
	if len(e.Run) != 1 || e.Run[0].Step.Name != "container" || !e.Run[0].Undo || !e.Run[0].Stray {
		t.Fatalf("a does %+v; want it to undo its container", e.Run)
	}
}

// TestAStrayKeepsItsNetworkWhileItStarts shows a machine that learns of an object's move while it starts the container again.
func TestAStrayKeepsItsNetworkWhileItStarts(t *testing.T) {
	g, env := carried(t, func(step string) bool { return step == "container" || step == "network" })
	env.Self, env.Machine = "a", "b"
	env.Running = func(step string) (Running, bool) { return Running{Since: env.Now}, step == "container" }
	there := Result{Attempt: 1, Phase: PhaseDone, Executor: "b"}
	o := &Object{Results: map[string]Result{"container": there, "network": there}}

	for _, run := range g.Evaluate(o, "running", env).Run {
		if run.Undo {
			t.Errorf("a undoes its %s before the start of its container has ended", run.Step.Name)
		}
	}
}

// TestFailedStepOfAnotherMachine shows that a step that failed on another machine stays failed
// until that machine has retried it, even if its clock is behind.
func TestFailedStepOfAnotherMachine(t *testing.T) {
	g, env := carried(t, func(string) bool { return false })
	env.Machine = "a"
	o := &Object{Results: map[string]Result{}}
	o.Results["home"] = Result{Phase: PhaseDone, Executor: "c", Reads: g.ReadsHash(o, "home", ""), Outputs: map[string]string{"status.machine": `"a"`}}
	o.Results["network"] = Result{Phase: PhaseFailed, Executor: "a", Reads: g.ReadsHash(o, "network", "a"), RetryAt: env.Now.Add(-time.Second)}
	env.Self = "b"
	if e := g.Evaluate(o, "running", env); e.Verdict != Failed || !e.Wake.IsZero() {
		t.Errorf("b finds it %s, and looks again at %v", e.Verdict, e.Wake)
	}
	env.Self = "a"
	if e := g.Evaluate(o, "running", env); len(e.Run) != 1 || e.Run[0].Step.Name != "network" {
		t.Errorf("a does %+v; want it to try again", e.Run)
	}
}
