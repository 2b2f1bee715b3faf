package lifecycle

import "starling.dev/starling/api"

// backward judges a node on the way down, in reverse order. It undoes a step that the goal no
// longer needs, or that belongs to another machine now, once every step above it is undone.
func (v *evaluator) backward(n *node) {
	if n.step == nil {
		return
	}
	s := v.state(n)
	v.keepBelow(n, s)
	letsGo := s.State == StateUndoing
	switch run, busy := v.env.Running(n.name); {
	case busy && letsGo && s.Machine == v.env.Self:
		v.down.add(n.at)
	case busy && (run.Stray || v.isStray(n, s)): // an attempt that still runs needs the steps below
		v.markStray(n, s)
	case busy:
	case n.step.Manage != nil || v.keepsChildren(n):
		v.disown(n, s)
	case !letsGo && (v.needed.has(n.at) || s.Result.Phase == PhaseNever || s.Result.Phase == PhaseUndone):
		v.stray(n, s)
	case n.step.Undo == nil:
		v.clear(n, s)
	default:
		v.undoAtHolder(n, s)
		v.stray(n, s)
	}
	v.ranks[n.at] = v.rank(s)
}

// keepsChildren reports whether a step that is no longer needed still has children. They are
// deleted before the step is undone.
func (v *evaluator) keepsChildren(n *node) bool {
	if v.needed.has(n.at) {
		return false
	}
	child, _ := v.child(n)
	return child != ""
}

// keepBelow keeps a held step while a step above it is kept. If an object belongs elsewhere, its
// steps here are undone from the top.
func (v *evaluator) keepBelow(n *node, s *StepState) {
	if !v.held.has(n.at) || s.State == StateIdle {
		return
	}
	if kept := n.above & v.kept; kept != 0 && s.State == StateUndoing {
		s.State, s.For = StateWaiting, v.g.nodes[kept.last()].name
	}
	if s.State == StateWaiting {
		v.kept.add(n.at)
	}
}

func (v *evaluator) markStray(n *node, s *StepState) {
	v.strays.add(n.at)
	if s.State == StateIdle {
		s.State, s.Machine = StateUndoing, v.env.Self
	}
}

// holder returns the machine that undoes the step: the machine that ran it or, for a step that is
// not bound to a machine, the executor.
func (v *evaluator) holder(n *node, r *Result) string {
	if n.step.Where == OnMachine {
		return r.Executor
	}
	return v.env.Executor
}

// clear forgets the outputs of a step that has no undo. They would be stale while the object lives;
// a deletion removes them anyway.
func (v *evaluator) clear(n *node, s *StepState) {
	if v.eval.Goal == Deleted || len(s.Result.Outputs) == 0 {
		return
	}
	holder := v.holder(n, &s.Result)
	if n.step.Where == OnMachine && v.lost(holder) {
		holder = v.env.Machine
	}
	if holder == v.env.Self && v.user(n, holder) == nil {
		v.run(Run{Step: n.step, Undo: true})
	}
}

// undoAtHolder has the machine that holds the step undo it.
func (v *evaluator) undoAtHolder(n *node, s *StepState) {
	holder := v.holder(n, &s.Result)
	if v.skipped(n) || (n.step.Where == OnMachine && v.env.Removed(holder)) {
		s.State = StateIdle
		return
	}
	s.State, s.Machine = StateUndoing, holder
	if r := &s.Result; r.Phase == PhaseFailed && r.Code == api.UndoFailed {
		s.Code, s.Message, s.Until, s.Since = r.Code, r.Message, r.RetryAt, r.Finished
	}
	v.down.add(n.at)
	switch u := v.user(n, holder); {
	case u != nil:
		s.For = u.name
	case holder == "":
		s.For = "machine"
	case holder != v.env.Self:
		v.waitFor(s, holder)
	default:
		v.undo(n, s)
	}
}

// undo undoes the step here, with backoff if that failed before.
func (v *evaluator) undo(n *node, s *StepState) {
	r := &s.Result
	if s.Code == api.UndoFailed && !v.due(n, r) {
		v.wake(r.RetryAt)
		return
	}
	v.run(Run{Step: n.step, Undo: true, Reads: r.Reads, Inputs: v.inputs(n)})
}

// user returns a node above n that must be undone before n, since it uses n on the same machine. It
// returns nil if n can be undone now.
func (v *evaluator) user(n *node, holder string) *node {
	if s := n.above & (v.strays | v.kept); s != 0 && holder == v.env.Self {
		return v.g.nodes[s.last()]
	}
	for i := range (n.above & v.down).all {
		u := v.g.nodes[i]
		if n.step.Where != OnMachine || u.step.Where != OnMachine || v.eval.Steps[i].Machine == holder {
			return u
		}
	}
	return nil
}

// stray undoes what this machine made for an object that has moved on without it. No result
// mentions it, so nothing is written.
func (v *evaluator) stray(n *node, s *StepState) {
	if !v.isStray(n, s) {
		return
	}
	if n.above&v.kept != 0 || v.carries(n) {
		return // a step that needs it continues here
	}
	v.markStray(n, s)
	if u := v.user(n, v.env.Self); u == nil {
		v.run(Run{Step: n.step, Undo: true, Stray: true, Inputs: v.inputs(n)})
	} else if s.State == StateUndoing && s.For == "" {
		s.For = u.name
	}
}

func (v *evaluator) isStray(n *node, s *StepState) bool {
	return n.step.Undo != nil && v.env.Effects(n.name) && !v.belongs(n, &s.Result)
}

// carries reports whether a step that requires n was made here and is kept. That step must be
// undone first. n's own result may already name another machine while the object's place is
// undecided.
func (v *evaluator) carries(n *node) bool {
	for i := range n.above.all {
		u := v.g.nodes[i]
		if u.step == nil || u.step.Undo == nil || u.step.Where != OnMachine || !u.hard.has(n.at) || v.skipped(u) {
			continue
		}
		if v.env.Effects(u.name) && v.belongs(u, &v.eval.Steps[i].Result) {
			return true
		}
	}
	return false
}

// belongs reports whether this machine keeps what the step made here, or undoes it according to its
// result. Steps that are not bound to a machine belong to the executor. If the cluster was
// partitioned, another machine may have undone such a step permanently without knowing what was made
// here. In that case this machine undoes it once more.
func (v *evaluator) belongs(n *node, r *Result) bool {
	if n.step.Where != OnMachine {
		final := v.eval.Goal == Deleted && r.Phase == PhaseUndone
		return v.needed.has(n.at) || r.Phase != PhaseNever && !final
	}
	return made(n, r) && r.Executor == v.env.Self || v.needed.has(n.at) && v.env.Machine == v.env.Self && !v.outdone(n, r)
}

// outdone reports whether another machine keeps the step. Both machines may have run it while the
// cluster was partitioned. While the placement is blocked, or an earlier step fails here, the
// machine that the result names keeps the step, unless it is undoing a duplicate. Duplicates are
// undone from the top.
func (v *evaluator) outdone(n *node, r *Result) bool {
	if !made(n, r) || r.Executor == v.env.Self || v.lost(r.Executor) || !v.stuck(n) {
		return false
	}
	if !v.double(n) {
		return true
	}
	for i := range n.above.all {
		u, result := v.g.nodes[i], &v.eval.Steps[i].Result
		if u.step != nil && u.step.Where == OnMachine && made(u, result) && result.Executor == r.Executor && !v.double(u) {
			return true
		}
	}
	return false
}

// stuck reports whether a step that n requires is blocked or waits for a retry.
func (v *evaluator) stuck(n *node) bool {
	for i := range n.below.all {
		if m := v.g.nodes[i]; m.step != nil {
			if state := v.eval.Steps[i].State; state == StateBlocked || state == StateRetrying {
				return true
			}
		}
	}
	return false
}
