package lifecycle

import (
	"time"

	"starling.dev/starling/api"
)

// Child is an object that a step owns, one per slot. Its key derives from the parent's identity and
// the slot, so that two peers that both create it choose the same name.
type Child struct {
	Key  api.Key
	Slot int
	// Fields is the child's desired spec. If it is nil, the spec stays as it is.
	Fields api.Fields
	// Revision is the revision of the parent that the spec comes from. 0 is the current one.
	Revision uint64
	// Delete is true if the child must be deleted.
	Delete bool
	// Note is the reason, for the child's history.
	Note string
}

// Pending is the error of a step that has done what it could and waits for something else, such as
// a probe that must pass or a child that must start. That event runs the step again. Until its
// timeout the step is running.
type Pending struct {
	// Message says in one sentence what the step waits for.
	Message string
	// Patience is like [Step.Patience], for a time that no field shows. The longer of the two applies. Optional.
	Patience time.Duration
}

// Error returns the message.
func (p *Pending) Error() string { return p.Message }

// Remaining returns those of a managing step's outputs that remain when it is undone.
func (s *Step) Remaining(out Outputs) Outputs {
	if s.Keep == nil {
		return Outputs{}
	}
	return s.Keep(out)
}

// Owns is how an acting step returns its children: as its error, beside its outputs. It is not a
// failure by itself.
type Owns struct {
	// Children is the complete list. All other children of the step are deleted.
	Children []Child
	// Err is the step's result: nil if it is done, a [Pending] if it waits for a child.
	Err error
}

// Error describes the step's result.
func (o *Owns) Error() string {
	if o.Err == nil {
		return "done"
	}
	return o.Err.Error()
}

// Unwrap returns the step's result.
func (o *Owns) Unwrap() error { return o.Err }

// again reports whether the step must decide once more because of something that only this machine
// knows, and that no field contains.
func (v *evaluator) again(n *node) bool {
	return n.step.Do == nil && v.env.Again != nil && v.place(n) == v.env.Self && v.env.Again(n.name)
}

// attends judges a step that is [Pending]. If its children are held up, so is the step. While they make
// progress, it has no timeout. An acting step without a message has only begun: it is run again, since
// the peer that began it may be gone.
func (v *evaluator) attends(n *node, s *StepState) bool {
	r := &s.Result
	if n.step.Do != nil && (n.step.Children == "" || r.Message == "") || !v.holds(n, r) {
		return false
	}
	s.State, s.Since, s.Until, s.Message = StateRunning, r.Started, r.Started.Add(n.step.Timeout), r.Message
	patience := max(r.RetryAt.Sub(r.Started), 0)
	if n.step.Patience != nil {
		patience = max(patience, n.step.Patience(v.o.Fields))
	}
	s.Until = s.Until.Add(patience)
	child, verdict := v.child(n)
	if verdict != Converged { // the step then waits for something else, such as the end of a run
		s.For = child
	}
	if v.env.Now.Before(s.Until) && r.Started.Before(v.env.Now.Add(n.step.Timeout)) { // a later start comes from a wrong clock
		v.wake(s.Until)
	} else if verdict != Progressing {
		s.State, s.Code, s.Until = StateBlocked, api.TimedOut, time.Time{}
	}
	switch verdict {
	case Blocked:
		s.State = StateBlocked
	case Failed:
		s.State = StateRetrying
	}
	return true
}

func (v *evaluator) child(n *node) (key string, verdict State) {
	if n.step.Children == "" || v.env.Child == nil {
		return "", ""
	}
	return v.env.Child(n.name)
}

// disown undoes a managing step on its executor. It is undone when no child is left.
func (v *evaluator) disown(n *node, s *StepState) {
	child, _ := v.child(n)
	if v.needed.has(n.at) || v.skipped(n) || child == "" && (s.Result.Phase == PhaseNever || s.Result.Phase == PhaseUndone) {
		return
	}
	s.State, s.Machine = StateUndoing, v.env.Executor
	v.down.add(n.at)
	switch u := v.user(n, s.Machine); {
	case u != nil:
		s.For = u.name
	case s.Machine == v.env.Self:
		s.For = child
		v.run(Run{Step: n.step, Undo: true, Reads: s.Result.Reads})
	case child != "":
		s.For = child
	default:
		v.waitFor(s, s.Machine)
	}
}

func count(conditions ...bool) (n int) {
	for _, c := range conditions {
		if c {
			n++
		}
	}
	return n
}
