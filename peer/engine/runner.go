package engine

import (
	"errors"
	"maps"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/turn"
)

// action is a step that runs outside the core.
type action struct {
	id       uint64
	t        *tracked
	objectID string
	step     *lifecycle.Step
	undo     bool
	stray    bool
	canceled bool
	reported bool
	first    bool // the step had no result
	leaving  bool // see [Leaving]
	again    bool // it may have missed a change
	granted  bool // its object has got a lease meanwhile, perhaps just after it stopped waiting
	reads    [32]byte
	inputs   lifecycle.Inputs
	started  time.Time
}

// runner runs steps: decisions at once, actions outside the core.
type runner struct {
	turn       *turn.Turn
	agenda     *agenda
	table      *table
	propagator *propagator
	evaluator  *evaluator
	barrier    *barrier
	recorder   *recorder
	supervisor *supervisor
	effects    *effects
	held       *ledger

	actions map[uint64]*action
	lastID  uint64
	// lastEnded holds when an action last gave a step its first result, by the step's name.
	lastEnded map[string]time.Time
}

// run runs a step: a decision at once, an action outside the core.
func (e *runner) run(t *tracked, snap *lifecycle.Object, run lifecycle.Run, v *view) {
	if e.barrier.awaitsStart(t, run) {
		return
	}
	if run.Feedback {
		put(&t.feedback, run.Step.Name, t.feedback[run.Step.Name].Note(run.Generation, e.turn.Now))
	}
	delete(t.again, run.Step.Name)
	switch {
	case run.Undo && e.supervisor.disowns(t, run.Step):
		e.supervisor.disown(t, run)
	case run.Step.Manage != nil:
		e.supervisor.manage(t, run, v)
	case run.Undo && run.Step.Lasting && !snap.Deleted:
		kept := e.recorder.carried(t, snap.Results[run.Step.Name])
		e.recorder.write(t, run.Step, crdt.Register{Phase: crdt.PhaseUndone, Reads: run.Reads, Outputs: kept})
	case run.Undo && run.Step.Undo == nil: // it made nothing outside, so only its outputs are dropped
		e.recorder.write(t, run.Step, crdt.Register{Phase: crdt.PhaseUndone, Reads: run.Reads})
	case run.Step.Decide != nil:
		e.decide(t, snap, run, v)
	default:
		waits := e.awaitStrays(t, run, v)
		if !waits {
			e.act(t, run.Step, run)
		}
	}
}

// decide makes a decision inside the core. It hashes the reads with the step's own outputs in
// place, since some reads derive from the decision.
func (e *runner) decide(t *tracked, snap *lifecycle.Object, run lifecycle.Run, v *view) {
	out, err := run.Step.Decide(v, run.Inputs)
	reg := e.recorder.outcome(t, run.Step, run.Reads, out, err)
	if err == nil {
		after := *t.snap()
		after.Results = maps.Clone(snap.Results)
		after.Results[run.Step.Name] = lifecycle.Result{Outputs: reg.Outputs}
		if t.kind.Derive != nil {
			after.Derived = t.kind.Derive(&after, v)
		}
		reg.Reads = t.kind.Graph.ReadsHash(&after, run.Step.Name, t.kind.MachineOf(&after))
	}
	if run.Step.Reserves && err == nil {
		e.hold(t)
	}
	e.recorder.write(t, run.Step, reg)
}

// act starts an action. It first records on disk what the action may leave behind.
func (e *runner) act(t *tracked, step *lifecycle.Step, run lifecycle.Run) {
	if _, busy := t.running[step.Name]; busy {
		return
	}
	if run.Stray && !e.strayDue(t, step) {
		return
	}
	e.lastID++
	a := &action{
		id: e.lastID, t: t, objectID: t.snap().ID, step: step, undo: run.Undo, stray: run.Stray,
		reads: run.Reads, inputs: run.Inputs, started: e.turn.Now, first: !hasResult(t, step.Name),
	}
	old := t.snap().Results[step.Name]
	a.inputs.Now, a.inputs.Done = e.turn.Now, old.Phase == lifecycle.PhaseDone && old.Reads == run.Reads
	if run.Undo {
		a.inputs = e.effects.inputs(t.snap().ID, step.Name, withoutReports(t.snap(), step.Name, run.Inputs))
	} else if step.Undo != nil {
		e.effects.note(t.snap(), step.Name, run.Inputs)
	}
	e.launch(a)
}

func (e *runner) launch(a *action) {
	if a.step.Repeats() && !a.undo {
		put(&a.t.looked, a.step.Name, e.turn.Now)
	}
	put(&a.t.running, a.step.Name, a)
	e.actions[a.id] = a
	e.turn.Out.Start = append(e.turn.Out.Start, turn.Action{ID: a.id, Step: a.step, Undo: a.undo, Inputs: a.inputs, Timeout: a.step.Timeout})
}

func (e *runner) cancel(t *tracked, step string) {
	if a, ok := t.running[step]; ok && !a.canceled {
		a.canceled = true
		e.turn.Out.Cancel = append(e.turn.Out.Cancel, a.id)
	}
}

// startReport replicates the start of long steps, and returns when the next report is due.
func (e *runner) startReport(t *tracked) time.Time {
	var next time.Time
	for _, step := range turn.SortedKeys(t.running) {
		a := t.running[step]
		if a.reported || a.undo || a.stray || a.objectID != t.snap().ID || e.stillServes(a) {
			continue
		}
		if due := e.reportDue(a); due.After(e.turn.Now) {
			next = turn.Earliest(next, due)
			continue
		}
		a.reported = true
		old := t.snap().Results[step]
		if old.Phase == lifecycle.PhaseDone && old.Reads == a.reads && old.Executor == e.turn.Self.Name {
			continue // it only checks what it made before
		}
		e.recorder.write(t, a.step, crdt.Register{
			Phase: crdt.PhaseStarted, Reads: a.reads, Outputs: e.recorder.carried(t, old), Started: a.started.UnixMilli(),
			Failures: failuresBefore(a.step, old, a.reads),
		})
	}
	return next
}

// actionDone handles the end of an action.
func (e *runner) actionDone(d ActionDone) {
	a, ok := e.actions[d.Action]
	if !ok {
		return
	}
	delete(e.actions, d.Action)
	t := a.t
	delete(t.running, a.step.Name)
	e.table.mark(t.ref)
	if a.undo {
		e.agenda.wakeTopic(undoTopic)
	}

	same := t.snap() != nil && t.snap().ID == a.objectID
	switch {
	case a.undo && a.canceled && d.Err != nil: // a person skipped it
	case a.undo:
		e.undone(a, d.Err, same)
	case !same || (a.canceled && d.Err != nil):
		delete(t.adopted, a.step.Name) // it may have had an effect, so the earlier result needs a check
	default:
		if a.first {
			e.lastEnded[a.step.Name] = e.turn.Now
		}
		e.finish(a, d)
		if !a.again {
			put(&t.adopted, a.step.Name, resultOf(t.snap(), a.step.Name))
		}
	}
}

func (e *runner) finish(a *action, d ActionDone) {
	if a.step.Own != "" {
		e.recorder.writeOwn(a.t, a.step, d.Outputs)
	}
	if a.step.Where == lifecycle.OnMachine && a.t.machine() != e.turn.Self.Name {
		return // the object has moved; what was made here is undone
	}
	if owns := (*lifecycle.Owns)(nil); errors.As(d.Err, &owns) {
		if d.Err = owns.Err; a.step.Children != "" {
			if fault := e.supervisor.setChildren(a.t, a.step, owns.Children); fault != nil {
				d.Err = fault
			}
		}
	}
	reg := e.recorder.outcome(a.t, a.step, a.reads, d.Outputs, d.Err)
	if try := a.t.tries[a.step.Name]; try != nil && a.granted {
		try.woken, try.next = true, e.turn.Now
	}
	reg.Started = a.started.UnixMilli()
	e.recorder.write(a.t, a.step, reg)
}

func (e *runner) undone(a *action, err error, same bool) {
	if err == nil {
		e.effects.forget(a.objectID, a.step.Name)
		delete(a.t.adopted, a.step.Name)
		delete(a.t.tries, a.step.Name+strayTry)
		if !same && !e.effects.any(a.objectID) {
			e.strike(a.objectID)
		}
		if same && !a.stray {
			e.recorder.write(a.t, a.step, crdt.Register{Phase: crdt.PhaseUndone, Reads: a.reads, Started: a.started.UnixMilli()})
		} else {
			e.recorder.disclaim(a.t, a.objectID, a.step)
		}
		return
	}
	if !same || a.stray {
		e.recorder.blocked(a.t, a.step, a.step.Name+strayTry)
		return
	}
	reg := e.recorder.outcome(a.t, a.step, a.reads, nil, err)
	reg.Code = api.UndoFailed
	if reg.RetryAt == 0 { // nothing that it consults shows when the undo can work
		reg.RetryAt = e.turn.Now.Add(backoff(a.step.Retry, int(reg.Failures)+1, e.turn.Random.Uint64())).UnixMilli()
	}
	reg.Started = a.started.UnixMilli()
	e.recorder.write(a.t, a.step, reg)
}

// again makes a step check what it made.
func (e *runner) again(a Again) {
	t, ok := e.table.objects[crdt.Ref(a.Key)]
	if !ok || t.snap() == nil || (a.ID != "" && t.snap().ID != a.ID) {
		return
	}
	if running, ok := t.running[a.Step]; ok {
		running.again = true
	}
	delete(t.adopted, a.Step)
	delete(t.tries, a.Step) // it may not be blocked any more
	e.table.mark(t.ref)
}
