package lifecycle

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
)

// forward judges a node on the way up, after everything that comes before it.
func (v *evaluator) forward(n *node) {
	s := v.state(n)
	*s = StepState{Step: n.name, Loop: n.loop, Target: n.step == nil, State: StateIdle}
	if n.step != nil {
		s.Result = v.o.Results[n.name]
		v.noteHeld(n, s)
	}
	switch {
	case v.runsHere(n, s):
	case !v.needed.has(n.at):
	case v.skipped(n):
		s.State = StateSkipped
	case v.held.has(n.at):
		v.letGo(n, s)
	case v.waits(n, s):
		keepUp(v, n, s)
	case n.step == nil:
		s.State = StateDone
	default:
		v.judge(n, s)
		noteStay(v, n, s)
	}
	v.ranks[n.at] = v.rank(s)
}

func (v *evaluator) skipped(n *node) bool {
	return n.step != nil && (!n.concerns(v.o) || v.env.Skip != nil && v.env.Skip(n.name))
}

// concerns reports whether the step applies to the object.
func (n *node) concerns(o *Object) bool {
	if n.step == nil {
		return true
	}
	if _, edited := o.Left[n.name]; !edited && !n.step.Authors.Any() {
		return false
	}
	return len(n.step.If) == 0 || slices.ContainsFunc(n.step.If, func(path string) bool { return o.Fields.Has(path) || o.Derived.Has(path) })
}

// Concerns reports whether a step or target applies to the object.
func (g *Graph) Concerns(o *Object, step string) bool {
	n, ok := g.index[step]
	return !ok || n.concerns(o)
}

// RepeatsOnExecutor reports whether an executor may have steps to run for a converged object.
func (g *Graph) RepeatsOnExecutor() bool {
	return slices.ContainsFunc(g.nodes, func(n *node) bool { return n.step != nil && n.step.Where == OnExecutor && n.step.Repeats() })
}

// noteHeld records that this machine made something for an object that now belongs to another
// machine.
func (v *evaluator) noteHeld(n *node, s *StepState) {
	if made(n, &s.Result) && s.Result.Executor == v.env.Self && v.env.Machine != "" && !v.holds(n, &s.Result) {
		v.held.add(n.at)
	}
}

// holds reports whether the result was made where the step belongs. A removed machine has no name
// any more. An object that stays there has finished, and keeps its results.
func (v *evaluator) holds(n *node, r *Result) bool {
	return n.step.Where != OnMachine || r.Executor == v.env.Machine || v.env.Removed(v.env.Machine) && v.env.Removed(r.Executor)
}

// isFinal reports whether a step's reservation no longer matters, because the object has ended on a machine that was removed.
func isFinal(v *evaluator, n *node) bool {
	_, ended := v.o.Field(FieldEnded)
	return ended && n.step.Reserves && v.env.Removed(v.env.Machine)
}

// runsHere judges a step that this peer is running. It cancels the step if its reads are no longer
// current, or if the goal no longer needs it here.
func (v *evaluator) runsHere(n *node, s *StepState) bool {
	if n.step == nil {
		return false
	}
	run, ok := v.env.Running(n.name)
	if !ok || (run.Stray && (!v.needed.has(n.at) || v.place(n) != v.env.Self)) {
		return false
	}
	s.Machine, s.Since, s.Until = v.env.Self, run.Since, n.step.deadline(run.Since)
	s.State = StateRunning
	switch {
	case run.Undo && !run.Stray && v.skipped(n): // it hangs, and a person skipped it
		s.State = StateSkipped
		if !v.needed.has(n.at) {
			s.State = StateIdle
		}
		v.cancel(n)
	case run.Undo:
		s.State = StateUndoing
	case !v.needed.has(n.at) || v.place(n) != v.env.Self:
		s.State = StateUndoing
		v.cancel(n)
	case run.Reads != v.hash(n):
		v.cancel(n)
	case n.step.Repeats() && s.Result.Phase == PhaseDone && s.Result.Reads == run.Reads:
		s.State, s.Since, s.Until = StateDone, s.Result.Finished, time.Time{} // it only runs again for its interval
	}
	return true
}

// letGo undoes what is held here for another machine, but only after that machine has done
// everything that it can do before. If it refuses the object or lacks the image, nothing has been
// stopped here.
func (v *evaluator) letGo(n *node, s *StepState) {
	if v.double(n) {
		s.State, s.Machine = StateUndoing, v.env.Self
		return
	}
	late := v.held
	for i := range n.below.all {
		m := v.g.nodes[i]
		if m.step != nil && m.step.AfterUndo {
			late.add(i)
		}
		if state := v.eval.Steps[i].State; late.has(i) || m.earlier&late != 0 || state == StateDone || state == StateSkipped {
			continue
		}
		s.State, s.For, s.Machine = StateWaiting, m.name, v.env.Self
		s.Message = "it keeps running here until then"
		return
	}
	s.State, s.Machine = StateUndoing, v.env.Self
}

// double reports whether the object's machine still holds everything below n from an earlier run,
// made while the cluster was partitioned, and the placement is blocked. There is nothing to wait
// for then: the object would only run twice for longer.
func (v *evaluator) double(n *node) bool {
	blocked := false
	for i := range n.below.all {
		m, s := v.g.nodes[i], &v.eval.Steps[i]
		switch {
		case m.step == nil:
		case m.step.Where == OnMachine:
			if s.Result.Phase != PhaseDone || s.Result.Executor != v.env.Machine {
				return false
			}
		case s.State == StateBlocked:
			blocked = true
		case s.State != StateDone && s.State != StateSkipped:
			return false
		}
	}
	return blocked
}

// waits reports whether n must wait: for a requirement that is not done, or for a needed node that
// it is ordered after and that may still run. Among several it names the one in the worst state,
// since that is the cause.
func (v *evaluator) waits(n *node, s *StepState) bool {
	worst := -1
	for _, waits := range [2]set{n.requires, n.after &^ n.requires} {
		for i := range waits.all {
			if v.open(n, i) && (worst < 0 || v.ranks[i] > v.ranks[worst]) {
				worst = i
			}
		}
	}
	if worst < 0 {
		return false
	}
	s.State, s.For = StateWaiting, v.g.nodes[worst].name
	if s.Result.Phase == PhaseDone {
		s.Dirty = v.hash(n) != s.Result.Reads
	}
	return true
}

// open reports whether n must wait for the node at i. A failure holds up the steps that require the
// node, but not those that are only ordered after it.
func (v *evaluator) open(n *node, i int) bool {
	if n.requires.has(i) {
		return v.eval.Steps[i].State != StateDone && v.eval.Steps[i].State != StateSkipped
	}
	return v.needed.has(i) && v.ranks[i] != rankFine && !v.ranks[i].failed()
}

// judge decides about a step whose requirements are all met.
func (v *evaluator) judge(n *node, s *StepState) {
	s.Machine = v.place(n)
	if s.Machine == "" {
		s.State, s.For = StateWaiting, "machine"
		return
	}
	r, reads := &s.Result, v.hash(n)
	current := r.Reads == reads || isFinal(v, n)
	s.Dirty = r.Phase == PhaseDone && !current
	switch {
	case v.again(n):
		v.start(n, s, reads, false)
	case r.Phase == PhaseDone && current && v.holds(n, r) && !v.adopts(n, r):
		s.State, s.Since = StateDone, r.Finished
		v.lookAgain(n, s, reads)
	case v.heldElsewhere(n, s):
	case r.Phase == PhaseFailed && current && v.holds(n, r) && !v.retry(n, s):
	case r.Phase == PhaseStarted && current && (v.attends(n, s) || v.elsewhere(n, s)):
	default:
		v.start(n, s, reads, !current && r.Phase != PhaseNever)
	}
}

// lookAgain runs a step again once its interval is over. The step stays done meanwhile. If its loop
// has spent its entry budget, the step runs later.
func (v *evaluator) lookAgain(n *node, s *StepState, reads [32]byte) {
	if !n.step.Repeats() || v.env.Looked == nil || s.Machine != v.env.Self {
		return
	}
	last := v.env.Looked(n.name)
	if last.After(v.env.Now) || last.Round(0).Sub(v.env.Now) > clockSlack { // the clock was set back; Round(0) compares the dates
		last = time.Unix(0, 0)
	}
	due := last.Add(n.step.Every)
	if n.step.Next != nil {
		fields := v.o.Fields.Clone()
		maps.Copy(fields, s.Result.Outputs)
		if due = n.step.Next(fields, last); due.IsZero() {
			return
		}
	}
	if until, _ := v.earned(n); due.Before(until) {
		due = until
	}
	if v.env.Now.Before(due) {
		v.wake(due)
		return
	}
	v.run(Run{Step: n.step, Reads: reads, Inputs: v.inputs(n)})
}

// adopts reports whether the step must run once more to adopt what an earlier start of this peer
// made. A reservation is made again if this machine no longer has it.
func (v *evaluator) adopts(n *node, r *Result) bool {
	return (n.acts() || n.step.Reserves) && r.Executor == v.env.Self && v.place(n) == v.env.Self && v.env.Adopt(n.name)
}

// heldElsewhere reports whether the step must wait because another machine still has what an
// earlier run made. That machine undoes it first, unless it is lost. A machine that has the object
// itself does not wait: it runs the step again to record that.
func (v *evaluator) heldElsewhere(n *node, s *StepState) bool {
	r := &s.Result
	if !made(n, r) || v.holds(n, r) || v.lost(r.Executor) || s.Machine == v.env.Self && v.env.Has != nil && v.env.Has(n.name) {
		return false
	}
	s.State = StateWaiting
	v.waitFor(s, r.Executor)
	s.Message = "it must undo this step first"
	if r.Code == api.UndoFailed && s.Code == "" {
		s.State, s.Machine, s.Code, s.Message, s.Until = StateRetrying, r.Executor, r.Code, r.Message, r.RetryAt
	}
	return true
}

// retry reports whether a failed step may run again now. If not, it sets when.
func (v *evaluator) retry(n *node, s *StepState) bool {
	r := &s.Result
	s.Code, s.Message, s.Since = r.Code, r.Message, r.Finished
	if r.RetryAt.IsZero() {
		if s.Machine == v.env.Self && v.env.MayRetry(n.name) {
			return true
		}
		s.State = StateBlocked
		return false
	}
	if s.Machine == v.env.Self && v.env.Again != nil && v.env.Again(n.name) {
		return true
	}
	due := v.due(n, r)
	if due && (s.Machine == v.env.Self || !v.env.Member(s.Machine).Alive) {
		return true
	}
	s.State, s.Until = StateRetrying, r.RetryAt // until its machine has retried, by its own clock
	if !due {
		v.wake(r.RetryAt)
	}
	return false
}

// due reports whether a failed step may run again. A wait that is longer than any delay of the step,
// and than the one that its [Backoff] chose, comes from a clock that was ahead, and is ignored.
func (v *evaluator) due(n *node, r *Result) bool {
	wait := r.RetryAt.Sub(v.env.Now)
	longest := n.step.Retry.Delay(r.Failures + 1)

	chosen := r.RetryAt.Sub(r.Finished)
	if chosen > longest && chosen <= MaxBackoff {
		longest = chosen + clockSlack
	}

	return wait <= 0 || wait > longest
}

// elsewhere reports whether another peer, which is still in charge of the step, is running it.
func (v *evaluator) elsewhere(n *node, s *StepState) bool {
	r := &s.Result
	if r.Executor == v.env.Self || r.Executor != s.Machine {
		return false
	}
	s.State, s.Since, s.Until = StateRunning, r.Started, n.step.deadline(r.Started)
	return true
}

// start runs the step here, or records which machine it waits for.
func (v *evaluator) start(n *node, s *StepState, reads [32]byte, again bool) {
	if s.Machine != v.env.Self {
		s.State = StateWaiting
		v.waitFor(s, s.Machine)
		return
	}
	if v.overdrawn(n, s) {
		return
	}
	run := Run{Step: n.step, Reads: reads}
	if again && n.generation != 0 {
		run.Feedback, run.Generation = true, v.reads.hash(n.generation, "")
		if v.spent(n, s, run.Generation) {
			return
		}
	}
	s.State = StateReady
	run.Inputs = v.inputs(n)
	v.run(run)
}

// spent reports whether feedback has run the step too often. The step then waits, longer each time,
// or until the next generation.
func (v *evaluator) spent(n *node, s *StepState, generation [32]byte) bool {
	if v.env.Feedback == nil {
		return false
	}
	f := v.env.Feedback(n.name)
	until := f.until(generation, n.step)
	if !v.env.Now.Before(until) {
		return false
	}
	s.State, s.Since, s.Until, s.Code = StateRetrying, f.Last, until, api.FeedbackSpent
	s.Message = fmt.Sprintf("%s invalidated this step %d times since the last edit; each new run is delayed longer", n.step.Feedback[0], f.Runs)
	v.wake(until)
	return true
}
