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

// recorder writes the results of steps to the log.
type recorder struct {
	turn       *turn.Turn
	replica    *replica.Replica
	table      *table
	propagator *propagator
	barrier    *barrier
	effects    *effects
	entries    *entryCounts

	// waits holds the steps that the current evaluation found blocked. What they wait for may be
	// evaluated later in the same turn.
	waits []*lifecycle.Step
}

// outcome returns the register of a finished attempt.
func (e *recorder) outcome(t *tracked, step *lifecycle.Step, reads [32]byte, out lifecycle.Outputs, err error) crdt.Register {
	old := t.snap().Results[step.Name]
	if fault := replica.TooLarge(step, out, err); fault != nil {
		err = fault
	}
	if err == nil {
		delete(t.tries, step.Name)
		return crdt.Register{Phase: crdt.PhaseDone, Reads: reads, Outputs: out, Failures: e.failuresAfter(t, step, old, reads)}
	}
	if pending := (*lifecycle.Pending)(nil); errors.As(err, &pending) {
		delete(t.tries, step.Name)
		return crdt.Register{Phase: crdt.PhaseStarted, Reads: reads, Outputs: out, Message: pending.Message, RetryAt: e.patientUntil(pending)}
	}
	reg := crdt.Register{Phase: crdt.PhaseFailed, Reads: reads, Outputs: e.carried(t, old), Failures: failuresBefore(step, old, reads) + 1}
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

// carried returns the outputs that this machine's next result keeps of the current one. If the object has moved to a member, that one's
// outputs are left out, or they would count as this machine's word.
func (e *recorder) carried(t *tracked, current lifecycle.Result) lifecycle.Outputs {
	if host := t.machine(); current.Untrusted && current.Executor == host && host != e.turn.Self.Name {
		return nil
	}
	return current.Outputs
}

// backoff returns the step's delay, reduced by up to a fifth at random.
func backoff(r lifecycle.Retry, failures int, random uint64) time.Duration {
	d := r.Delay(failures)
	return d - time.Duration(random%uint64(d/5+1))
}

// strayTry ends the key of a stray undo's attempts. With the step's own key, a failing undo would take all its turns.
const strayTry = " undo"

// blocked records an attempt of a step that waits for something else.
func (e *recorder) blocked(t *tracked, step *lifecycle.Step, key string) {
	old := cmp.Or(t.tries[key], &try{})
	put(&t.tries, key, old)
	old.count, old.woken = old.count+1, false
	e.waits = append(e.waits, step)
	old.next = e.turn.Now.Add(backoff(lifecycle.Retry{Base: 100 * time.Millisecond, Max: 30 * time.Second}, old.count, e.turn.Random.Uint64()))
}

// write appends a register if it contains anything new.
func (e *recorder) write(t *tracked, step *lifecycle.Step, reg crdt.Register) {
	old := t.snap().Results[step.Name]
	reg.Executor = e.turn.Self.ID
	replica.Fit(&reg)
	same := lifecycle.Phase(reg.Phase) == old.Phase && reg.Reads == old.Reads && reg.Code == old.Code && reg.Message == old.Message &&
		maps.Equal(reg.Outputs, old.Outputs) && reg.RetryAt == 0 && old.RetryAt.IsZero()
	if owesOwn(t) {
		_, isOwn := ownPath(t.kind, step.Name, t.machine())
		same = same && !isOwn
	}
	if same && (step.Where != lifecycle.OnMachine || old.Executor == e.turn.Self.Name) {
		e.table.mark(t.ref)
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
func (e *recorder) append(t *tracked, step string, reg crdt.Register) {
	o, ok := e.replica.State().Object(t.ref)
	if !ok {
		return
	}
	delete(t.queued, step)
	e.appendTo(o, t, step, reg)
}

// appendTo is like append, for an incarnation that may not have the name.
func (e *recorder) appendTo(o *crdt.Object, t *tracked, step string, reg crdt.Register) {
	if hosts := (tenures{e.turn}); e.turn.Trust.Known.HasRanks() && t.life == lifeOf(o) {
		reg.Attempt = max(cmp.Or(reg.Attempt, hosts.nextAttempt(t, o, step)), o.MemberAttempt(step, e.turn.Self.ID))
		reg.Outputs = hosts.withTenure(t, o, step, reg.Outputs)
	}
	if reg.Attempt == 0 {
		reg.Attempt = o.NextAttempt(step)
	}
	loop, _, _ := strings.Cut(cmp.Or(t.kind.Graph.StepOwner(step), step), ":")
	managed := int32(0)
	if s, _ := t.kind.Graph.Step(step); s.Manage != nil {
		managed = t.children
	}
	e.entries.note(t.ref, loop, managed, e.turn.Now)
	change := crdt.Change{
		Object: t.ref, Incarnation: o.ID(), Author: api.LoopAuthor + loop,
		Ops: []crdt.Op{{Kind: crdt.OpResult, Path: step, Register: &reg}},
	}
	if isInterim(t, step, reg) && !e.barrier.shuttingDown {
		e.replica.WriteInterim(change, e.propagator.Changed)
	} else {
		e.propagator.Record(change)
	}
}

// writeOwn moves the outputs that are kept for each machine to a register of this machine.
func (e *recorder) writeOwn(t *tracked, step *lifecycle.Step, out lifecycle.Outputs) {
	own, name := maps.Clone(out), api.LoopStep(t.kind.Graph.StepOwner(step.Name), e.turn.Self.Name)
	maps.DeleteFunc(own, func(path, _ string) bool { return !api.Below(path, step.Own) })
	maps.DeleteFunc(out, func(path, _ string) bool { return own.Has(path) })
	if len(own) > 0 {
		e.write(t, &lifecycle.Step{Name: name}, crdt.Register{Phase: crdt.PhaseDone, Outputs: own})
	}
}
