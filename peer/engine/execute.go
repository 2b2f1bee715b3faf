package engine

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/replica"
	"starling.dev/starling/peer/turn"
)

// reportAfter is how long a step must run before its start is replicated. Shorter steps write only
// their end.
const reportAfter = 250 * time.Millisecond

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
	again    bool // it may have missed a change
	reads    [32]byte
	inputs   lifecycle.Inputs
	started  time.Time
}

// runner runs steps and records their results.
type runner struct {
	*judge
	actions map[uint64]*action
	lastID  uint64
	// waits holds the steps that the current evaluation found blocked. What they wait for may be
	// evaluated later in the same turn.
	waits []*lifecycle.Step
}

// run runs a step: a decision at once, an action outside the core.
func (e *Engine) run(t *tracked, snap *lifecycle.Object, run lifecycle.Run, v *view) {
	if e.awaitsStart(t, run) {
		return
	}
	if run.Feedback {
		put(&t.feedback, run.Step.Name, t.feedback[run.Step.Name].Note(run.Generation, e.turn.Now))
	}
	delete(t.again, run.Step.Name)
	switch {
	case run.Undo && e.disowns(t, run.Step):
		e.disown(t, run)
	case run.Step.Manage != nil:
		e.manage(t, run, v)
	case run.Undo && run.Step.Lasting && !snap.Deleted:
		e.write(t, run.Step, crdt.Register{Phase: crdt.PhaseUndone, Reads: run.Reads, Outputs: snap.Results[run.Step.Name].Outputs})
	case run.Undo && run.Step.Undo == nil: // it made nothing outside, so only its outputs are dropped
		e.write(t, run.Step, crdt.Register{Phase: crdt.PhaseUndone, Reads: run.Reads})
	case run.Step.Decide != nil:
		e.decide(t, snap, run, v)
	default:
		e.act(t, run.Step, run)
	}
}

// decide makes a decision inside the core. It hashes the reads with the step's own outputs in
// place, since some reads derive from the decision.
func (e *Engine) decide(t *tracked, snap *lifecycle.Object, run lifecycle.Run, v *view) {
	out, err := run.Step.Decide(v, run.Inputs)
	reg := e.outcome(t, run.Step, run.Reads, out, err)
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
	e.write(t, run.Step, reg)
}

// outcome returns the register of a finished attempt.
func (e *runner) outcome(t *tracked, step *lifecycle.Step, reads [32]byte, out lifecycle.Outputs, err error) crdt.Register {
	old := t.snap().Results[step.Name]
	if fault := replica.TooLarge(step, out, err); fault != nil {
		err = fault
	}
	if err == nil {
		delete(t.tries, step.Name)
		return crdt.Register{Phase: crdt.PhaseDone, Reads: reads, Outputs: out, Failures: uint32(old.Failures)}
	}
	if pending := (*lifecycle.Pending)(nil); errors.As(err, &pending) {
		delete(t.tries, step.Name)
		return crdt.Register{Phase: crdt.PhaseStarted, Reads: reads, Outputs: out, Message: pending.Message, RetryAt: e.patientUntil(pending)}
	}
	reg := crdt.Register{Phase: crdt.PhaseFailed, Reads: reads, Outputs: old.Outputs, Failures: failuresBefore(step, old, reads) + 1}
	reg.Code, reg.Message = api.StepFailed, err.Error()
	var known *lifecycle.Error
	wait := false
	if errors.As(err, &known) {
		reg.Code, wait = known.Code, known.Wait
		if known.Outputs != nil {
			reg.Outputs = known.Outputs
		}
	}
	if errors.Is(err, context.DeadlineExceeded) {
		reg.Code = api.TimedOut
	}
	if wait {
		reg.Failures = 0
		e.blocked(t, step, step.Name)
		return reg
	}
	reg.RetryAt = e.turn.Now.Add(delayAfter(step, err, int(reg.Failures), e.turn.Random.Uint64())).UnixMilli()
	return reg
}

// backoff returns the step's delay, reduced by up to a fifth at random.
func backoff(r lifecycle.Retry, failures int, random uint64) time.Duration {
	d := r.Delay(failures)
	return d - time.Duration(random%uint64(d/5+1))
}

// strayTry ends the key of a stray undo's attempts. With the step's own key, a failing undo would take all its turns.
const strayTry = " undo"

// blocked records an attempt of a step that waits for something else.
func (e *runner) blocked(t *tracked, step *lifecycle.Step, key string) {
	old := cmp.Or(t.tries[key], &try{})
	put(&t.tries, key, old)
	old.count, old.woken = old.count+1, false
	e.waits = append(e.waits, step)
	old.next = e.turn.Now.Add(backoff(lifecycle.Retry{Base: 100 * time.Millisecond, Max: 30 * time.Second}, old.count, e.turn.Random.Uint64()))
}

// write appends a register if it contains anything new.
func (e *runner) write(t *tracked, step *lifecycle.Step, reg crdt.Register) {
	old := t.snap().Results[step.Name]
	reg.Executor = e.turn.Self.ID
	replica.Fit(&reg)
	same := lifecycle.Phase(reg.Phase) == old.Phase && reg.Reads == old.Reads && reg.Code == old.Code && reg.Message == old.Message &&
		maps.Equal(reg.Outputs, old.Outputs) && reg.RetryAt == 0 && old.RetryAt.IsZero()
	if same && (step.Where != lifecycle.OnMachine || old.Executor == e.turn.Self.Name) {
		e.mark(t.ref)
		return
	}
	if old.Phase == lifecycle.PhaseStarted && old.Executor == e.turn.Self.Name && old.Reads == reg.Reads {
		reg.Attempt = old.Attempt // the end of an attempt that this machine reported as started
	}
	now := e.turn.Now.UnixMilli()
	reg.Queued = now
	if q, ok := t.queued[step.Name]; ok {
		reg.Queued = q.UnixMilli()
	}
	if reg.Started == 0 {
		reg.Started = now
	}
	reg.Ready = reg.Started
	if reg.Phase != crdt.PhaseStarted {
		reg.Finished = now
	}
	e.append(t, step.Name, reg)
}

// append writes a register in the name of the loop that owns the step. If reg has no attempt
// number, it gets the next one. That exceeds the numbers of refused results, too.
func (e *runner) append(t *tracked, step string, reg crdt.Register) {
	o, ok := e.replica.State().Object(t.ref)
	if !ok {
		return
	}
	delete(t.queued, step)
	e.appendTo(o, t, step, reg)
}

// appendTo is like append, for an incarnation that may not have the name.
func (e *runner) appendTo(o *crdt.Object, t *tracked, step string, reg crdt.Register) {
	if reg.Attempt == 0 {
		reg.Attempt = o.NextAttempt(step)
	}
	loop, _, _ := strings.Cut(cmp.Or(t.kind.Graph.StepOwner(step), step), ":")
	e.entries.note(t.ref, loop, e.turn.Now)
	e.Record(crdt.Change{
		Object: t.ref, Incarnation: o.ID(), Author: api.LoopAuthor + loop,
		Ops: []crdt.Op{{Kind: crdt.OpResult, Path: step, Register: &reg}},
	})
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
		reads: run.Reads, inputs: run.Inputs, started: e.turn.Now,
	}
	old := t.snap().Results[step.Name]
	a.inputs.Now, a.inputs.Done = e.turn.Now, old.Phase == lifecycle.PhaseDone && old.Reads == run.Reads
	if run.Undo {
		a.inputs = e.effects.inputs(t.snap().ID, step.Name, run.Inputs)
	} else if step.Undo != nil {
		e.effects.note(t.ref, t.snap().ID, step.Name, run.Inputs)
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
		if a.reported || a.undo || a.stray || a.objectID != t.snap().ID {
			continue
		}
		if due := a.started.Add(reportAfter); due.After(e.turn.Now) {
			next = turn.Earliest(next, due)
			continue
		}
		a.reported = true
		old := t.snap().Results[step]
		if old.Phase == lifecycle.PhaseDone && old.Reads == a.reads && old.Executor == e.turn.Self.Name {
			continue // it only checks what it made before
		}
		e.write(t, a.step, crdt.Register{
			Phase: crdt.PhaseStarted, Reads: a.reads, Outputs: old.Outputs, Started: a.started.UnixMilli(),
			Failures: failuresBefore(a.step, old, a.reads),
		})
	}
	return next
}

// actionDone handles the end of an action.
func (e *Engine) actionDone(d ActionDone) {
	a, ok := e.actions[d.Action]
	if !ok {
		return
	}
	delete(e.actions, d.Action)
	t := a.t
	delete(t.running, a.step.Name)
	e.mark(t.ref)
	same := t.snap() != nil && t.snap().ID == a.objectID
	switch {
	case a.undo && a.canceled && d.Err != nil: // a person skipped it
	case a.undo:
		e.undone(a, d.Err, same)
	case !same || (a.canceled && d.Err != nil):
		delete(t.adopted, a.step.Name) // it may have had an effect, so the earlier result needs a check
	default:
		e.finish(a, d)
		if !a.again {
			put(&t.adopted, a.step.Name, resultOf(t.snap(), a.step.Name))
		}
	}
}

// writeOwn moves the outputs that are kept for each machine to a register of this machine.
func (e *runner) writeOwn(t *tracked, step *lifecycle.Step, out lifecycle.Outputs) {
	own, name := maps.Clone(out), api.LoopStep(t.kind.Graph.StepOwner(step.Name), e.turn.Self.Name)
	maps.DeleteFunc(own, func(path, _ string) bool { return !api.Below(path, step.Own) })
	maps.DeleteFunc(out, func(path, _ string) bool { return own.Has(path) })
	if len(own) > 0 {
		e.write(t, &lifecycle.Step{Name: name}, crdt.Register{Phase: crdt.PhaseDone, Outputs: own})
	}
}

func (e *Engine) finish(a *action, d ActionDone) {
	if a.step.Own != "" {
		e.writeOwn(a.t, a.step, d.Outputs)
	}
	if a.step.Where == lifecycle.OnMachine && a.t.machine() != e.turn.Self.Name {
		return // the object has moved; what was made here is undone
	}
	if owns := (*lifecycle.Owns)(nil); errors.As(d.Err, &owns) {
		if d.Err = owns.Err; a.step.Children != "" {
			if fault := e.setChildren(a.t, a.step, owns.Children); fault != nil {
				d.Err = fault
			}
		}
	}
	reg := e.outcome(a.t, a.step, a.reads, d.Outputs, d.Err)
	reg.Started = a.started.UnixMilli()
	e.write(a.t, a.step, reg)
}

// disowns reports whether undoing a step begins with its children.
func (e *family) disowns(t *tracked, step *lifecycle.Step) bool {
	if step.Manage != nil || step.Children == "" {
		return step.Manage != nil
	}
	return len(e.childrenOf(api.Key(t.ref), t.snap().ID, t.kind.Graph.StepOwner(step.Name))) > 0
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
			e.write(a.t, a.step, crdt.Register{Phase: crdt.PhaseUndone, Reads: a.reads, Started: a.started.UnixMilli()})
		} else {
			e.disclaim(a.t, a.objectID, a.step)
		}
		return
	}
	if !same || a.stray {
		e.blocked(a.t, a.step, a.step.Name+strayTry)
		return
	}
	reg := e.outcome(a.t, a.step, a.reads, nil, err)
	reg.Code = api.UndoFailed
	if reg.RetryAt == 0 { // nothing that it consults shows when the undo can work
		reg.RetryAt = e.turn.Now.Add(backoff(a.step.Retry, int(reg.Failures)+1, e.turn.Random.Uint64())).UnixMilli()
	}
	reg.Started = a.started.UnixMilli()
	e.write(a.t, a.step, reg)
}

// lost marks a step as failed because what it made is gone.
func (e *Engine) lost(l Lost) {
	t, ok := e.objects[crdt.Ref(l.Key)]
	if !ok || t.snap() == nil || t.snap().ID != l.ID {
		return
	}
	r := t.snap().Results[l.Step]
	step, known := t.kind.Graph.Step(l.Step)
	if !known || r.Executor != e.turn.Self.Name || r.Phase != lifecycle.PhaseDone {
		return
	}
	if l.At.Before(r.Started) && !r.Started.After(e.turn.Now) { // it was restarted since; a start in the future proves nothing
		return
	}
	if _, busy := t.running[l.Step]; busy {
		return // the running attempt will notice
	}
	failures := r.Failures
	if l.At.Sub(r.Finished) > calm {
		failures = 0
	}
	reg := crdt.Register{
		Phase: crdt.PhaseFailed, Reads: r.Reads, Outputs: r.Outputs, Code: l.Code, Message: l.Message,
		Failures: uint32(failures) + 1, Started: r.Started.UnixMilli(),
	}
	reg.RetryAt = e.turn.Now.Add(backoff(step.Retry, int(reg.Failures), e.turn.Random.Uint64())).UnixMilli()
	e.write(t, &step, reg)
}

// calm is how long a step must last before its failures are forgotten.
const calm = 10 * time.Minute

// again makes a step check what it made.
func (e *Engine) again(a Again) {
	t, ok := e.objects[crdt.Ref(a.Key)]
	if !ok || t.snap() == nil || (a.ID != "" && t.snap().ID != a.ID) {
		return
	}
	if running, ok := t.running[a.Step]; ok {
		running.again = true
	}
	delete(t.adopted, a.Step)
	delete(t.tries, a.Step) // it may not be blocked any more
	e.mark(t.ref)
}
