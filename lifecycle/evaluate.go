package lifecycle

import (
	"slices"
	"time"

	"starling.dev/starling/api"
)

// Env is what the engine must know besides the object itself.
type Env struct {
	// Self is the name of this machine.
	Self string
	// Executor is the machine that rendezvous hashing chooses for the object.
	Executor string
	// Machine runs the steps that are OnMachine. It is empty while unknown.
	Machine string
	// Member returns a machine's liveness. Removed reports whether it has permanently left
	// the cluster.
	Member  func(machine string) Member
	Removed func(machine string) bool
	Now     time.Time
	// Running returns the action that this peer is running for a step.
	Running func(step string) (Running, bool)
	// Adopt reports whether the step must run once more, although its result is current, to adopt
	// what an earlier start of this peer made.
	Adopt func(step string) bool
	// Has reports whether this peer has run the step since its start, and not undone it. What it
	// made before may be gone, for example after a power cut. Optional.
	Has func(step string) bool
	// Effects reports whether this machine holds something that the step made, whatever the
	// replicated result says.
	Effects func(step string) bool
	// MayRetry reports whether this peer may retry a blocked step now: something that the step
	// consults has changed since the last attempt, or the backoff is over.
	MayRetry func(step string) bool
	// Feedback returns how often feedback has run a step on this peer. If it is nil, feedback is
	// not bounded.
	Feedback func(step string) Feedback
	// Entries returns what this peer's loop has written about the object. If it is nil, loops have
	// no entry budget.
	Entries func(loop string) Entries
	// Skip reports whether a person has skipped the step. The engine then treats it as done on the
	// way up and as undone on the way down. It may be nil.
	Skip func(step string) bool
	// Looked returns when this peer last ran a step that has an interval, or the zero time. If it
	// is nil, intervals are ignored.
	Looked func(step string) time.Time
	// Again reports whether a deciding step must decide once more, although its result is current,
	// because something local to this machine has changed, such as the result of a probe. It may be
	// nil.
	Again func(step string) bool
	// Child returns the key and the verdict of the step's child in the worst state, or "" if the
	// step has no children. It may be nil.
	Child func(step string) (key string, verdict State)
}

// Running is an action in progress on this peer.
type Running struct {
	Reads [32]byte
	Since time.Time
	// Undo is true if the action undoes the step. Stray is true if it belongs to a result or an
	// incarnation that is no longer current.
	Undo, Stray bool
}

// State is the state of a step or an object.
type State string

// The states of a step, and the four verdicts on an object.
const (
	StateIdle     State = "idle"     // the goal does not need it
	StateDone     State = "done"     // done with its current reads
	StateSkipped  State = "skipped"  // by a person, or because it does not concern the object
	StateWaiting  State = "waiting"  // for another step or a machine
	StateReady    State = "ready"    // must start here now
	StateRunning  State = "running"  // here or on another machine
	StateRetrying State = "retrying" // failed; runs again at Until
	StateBlocked  State = "blocked"  // failed until something changes
	StateUndoing  State = "undoing"  // being undone

	Converged   State = "converged"
	Progressing State = "progressing"
	Blocked     State = "blocked"
	Failed      State = "failed"
)

// StepState is the state of one step, with its reason.
type StepState struct {
	Step    string
	Loop    string
	Target  bool
	State   State
	Machine string    // the machine that runs it, or would run it
	For     string    // the step or "machine/NAME" that it waits for
	Since   time.Time // when it entered this state, if known
	Until   time.Time // its deadline, or when it is retried
	Code    string
	Message string
	Dirty   bool // its result has reads that are no longer current
	Result  Result
}

// Run is a step that this peer must start now.
type Run struct {
	Step *Step
	Undo bool
	// Stray is true if the run undoes an effect that no result records. Such a run writes no result.
	Stray  bool
	Reads  [32]byte
	Inputs Inputs
	// Feedback is true if only a feedback read makes the step run again. The caller must record the
	// run with [Feedback.Note].
	Feedback   bool
	Generation [32]byte
}

// Evaluation is the state of one object as this peer sees it.
type Evaluation struct {
	Goal    string
	Verdict State
	Steps   []StepState // in the order of the graph
	Run     []Run
	Cancel  []string  // running steps that must stop: their reads changed, or the goal no longer needs them
	Wake    time.Time // when to evaluate again if nothing changes before; zero: never
	Gone    bool      // deleted, and everything is undone
	// Silent is the object's machine if it does not answer. The recorded results of its steps are
	// then uncertain.
	Silent      string
	SilentSince time.Time
}

// Step returns the state of the named step or target.
func (e *Evaluation) Step(name string) (StepState, bool) {
	for _, s := range e.Steps {
		if s.Step == name {
			return s, true
		}
	}
	return StepState{}, false
}

// Trouble returns the first step that has failed, or the zero value.
func (e *Evaluation) Trouble() StepState {
	for _, s := range e.Steps {
		if s.State == StateBlocked || s.State == StateRetrying {
			return s
		}
	}
	return StepState{}
}

// Deleted is the goal of an object that is being deleted. It needs no steps.
const Deleted = "deleted"

// Evaluate returns the state of every step of the object, the steps that this peer must start, and
// when to evaluate again. It is pure, and its cost depends on the object only.
//
// On the way up, a step runs once everything that it requires is done. On the way down, in reverse
// order, a step is undone once everything above it is undone.
func (g *Graph) Evaluate(o *Object, goal string, env Env) Evaluation {
	return EvaluateFrom(g, nil, o, goal, env)
}

// EvaluateFrom is like [Graph.Evaluate], and saves the work that a memo of the object has cached. It leaves that as it is, so that
// questions about an object take no lasting memory. known may be nil, and nothing else may use it during the call.
func EvaluateFrom(g *Graph, known *Memo, o *Object, goal string, env Env) Evaluation {
	var e Evaluation
	g.Reevaluate(&e, known.fork(), o, goal, env)
	return e
}

// Reevaluate is like Evaluate, for callers that evaluate the same object often. It overwrites e and
// reuses its memory. m caches the reads of the object from one call to the next.
func (g *Graph) Reevaluate(e *Evaluation, m *Memo, o *Object, goal string, env Env) {
	m.read(g, o)
	v := evaluator{g: g, o: o, env: env, reads: m}
	v.eval = Evaluation{Goal: goal, Steps: e.Steps[:0], Run: e.Run[:0], Cancel: e.Cancel[:0]}
	v.eval.Steps = slices.Grow(v.eval.Steps, len(g.nodes))[:len(g.nodes)]
	if n, ok := g.index[goal]; ok {
		v.needed, v.hard = n.pulls, n.hard
	}
	for _, n := range g.nodes {
		v.forward(n)
	}
	for i := len(g.nodes) - 1; i >= 0; i-- {
		v.backward(g.nodes[i])
	}
	v.conclude()
	*e = v.eval
}

// evaluator holds one evaluation in progress.
type evaluator struct {
	g     *Graph
	o     *Object
	env   Env
	reads *Memo

	needed set // nodes that the goal needs
	hard   set // nodes without which the goal can't be reached
	held   set // made here, for an object that now belongs elsewhere
	kept   set // held nodes that can't be undone yet
	down   set // being undone, here or elsewhere
	upheld set // blocked or waiting, but in order on the object's machine
	strays set // left here by an object that has moved on without this machine

	ranks [maxNodes]rank // of the nodes judged so far
	eval  Evaluation
}

func (v *evaluator) state(n *node) *StepState { return &v.eval.Steps[n.at] }

// place returns the machine that runs the step.
func (v *evaluator) place(n *node) string {
	if n.step.Where == OnMachine {
		return v.env.Machine
	}
	return v.env.Executor
}

// hash returns the hash of what the step reads now. A decision stays current when another executor
// takes over; an action on a machine does not.
func (v *evaluator) hash(n *node) [32]byte {
	if n.step.Where == OnMachine {
		return v.reads.hash(n.at, v.env.Machine)
	}
	return v.reads.hash(n.at, "")
}

func (v *evaluator) inputs(n *node) Inputs {
	return inputsOf(v.o, n, v.reads, v.env.Self)
}

func inputsOf(o *Object, n *node, r *Memo, machine string) Inputs {
	old := o.Results[n.name]
	return Inputs{
		Key: o.Key, ID: o.ID, Rev: o.Rev, Heads: o.Heads, Fields: r.fieldsOf(n.at), Previous: old.Outputs,
		Machine: machine, Attempt: old.Attempt + 1, Undone: old.Phase == PhaseUndone,
	}
}

func (v *evaluator) run(r Run) { v.eval.Run = append(v.eval.Run, r) }

func (v *evaluator) cancel(n *node) { v.eval.Cancel = append(v.eval.Cancel, n.name) }

func (v *evaluator) wake(at time.Time) {
	if v.eval.Wake.IsZero() || at.Before(v.eval.Wake) {
		v.eval.Wake = at
	}
}

// lost reports whether the machine is removed, or silent according to a majority of the voters.
func (v *evaluator) lost(machine string) bool {
	return v.env.Removed(machine) || v.env.Member(machine).Silent
}

// waitFor records that the step waits for a machine, and whether that machine is silent.
func (v *evaluator) waitFor(s *StepState, machine string) {
	s.For = "machine/" + machine
	if m := v.env.Member(machine); !m.Alive {
		s.Code, s.Since = api.MachineSilent, m.Since
	}
}

// made reports whether the step made something outside the object that must be undone.
func made(n *node, r *Result) bool {
	return n.step != nil && n.step.Undo != nil && r.Phase != PhaseNever && r.Phase != PhaseUndone
}
