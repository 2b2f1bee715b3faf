package lifecycle

import "starling.dev/starling/api"

// rank orders the states of steps by how much they hold up an object. A step that waits has the
// rank of what it waits for, so that the worst cause can be named.
type rank uint8

const (
	rankFine     rank = iota // done, or not needed
	rankMoving               // runs, or is about to
	rankMachine              // waits for another machine to act
	rankRetrying             // failed, and will be retried
	rankSilent               // waits for a machine that does not answer
	rankBlocked              // failed until something changes
)

// failed reports whether waiting any longer will not help the steps that are only ordered after it.
func (r rank) failed() bool { return r == rankRetrying || r == rankBlocked }

func (v *evaluator) rank(s *StepState) rank {
	switch s.State {
	case StateRunning, StateReady:
		return rankMoving
	case StateRetrying:
		return rankRetrying
	case StateBlocked:
		if api.Final(s.Code) {
			return rankRetrying
		}
		return rankBlocked
	case StateWaiting, StateUndoing:
		return v.rankWaiting(s)
	}
	return rankFine
}

func (v *evaluator) rankWaiting(s *StepState) rank {
	if n, ok := v.g.index[s.For]; ok && s.For != "" {
		return max(v.ranks[n.at], rankMoving)
	}
	if child, verdict := v.child(v.g.index[s.Step]); child != "" && child == s.For {
		return rankOfChild(verdict)
	}
	switch {
	case s.Code == api.MachineSilent:
		return rankSilent
	case s.Code == api.UndoFailed && v.env.Now.Before(s.Until):
		return rankRetrying
	case s.For != "":
		return rankMachine
	}
	return rankMoving
}

// rankOfChild returns the rank of a parent that waits for the deletion of a child with this
// verdict.
func rankOfChild(verdict State) rank {
	switch verdict {
	case Blocked:
		return rankBlocked
	case Failed:
		return rankRetrying
	}
	return rankMoving
}

// conclude sets the verdict on the object: the state of the step that holds it up most. A step that
// is only wanted no longer holds it up once it has failed.
func (v *evaluator) conclude() {
	e := &v.eval
	worst := rankFine
	for i := range e.Steps {
		if r := v.ranks[i]; v.hard.has(i) || e.Steps[i].State == StateUndoing || !r.failed() {
			worst = max(worst, r)
		}
	}
	switch {
	case v.silentMachine(), worst >= rankSilent:
		e.Verdict = Blocked
	case worst == rankRetrying:
		e.Verdict = Failed
	case worst > rankFine:
		e.Verdict = Progressing
	default:
		e.Verdict = Converged
	}
	e.Gone = e.Goal == Deleted && e.Verdict == Converged && len(e.Run) == 0 && v.strays == 0
}

// FieldEnded is the derived field of an object that has done its work, and no longer depends on its machine.
const FieldEnded = "ended"

// silentMachine reports whether the object's steps run on a machine that does not answer. Nothing
// recorded about them is certain then.
func (v *evaluator) silentMachine() bool {
	machine := v.env.Machine
	if machine == "" || machine == v.env.Self || v.eval.Goal == Deleted || v.env.Removed(machine) {
		return false
	}
	m := v.env.Member(machine)
	if _, ended := v.o.Field(FieldEnded); m.Alive || ended {
		return false
	}
	v.eval.Silent, v.eval.SilentSince = machine, m.Since
	return true
}
