package lifecycle

import "starling.dev/starling/api"

// Link is one link in the causal chain from a goal to its cause.
type Link struct {
	StepState
	// Why is the relation to the previous link: "requires", "after" or "undo".
	Why string
}

// Explain returns the chain from the goal to the cause that holds it up. The last link is the
// cause: a step that failed, runs, or waits for a machine. A converged object has no chain.
func (g *Graph) Explain(e *Evaluation) []Link {
	return g.explainInto(make([]Link, 0, 16), e) // links are large; inlined, they stay on the stack of a caller that keeps none
}

func (g *Graph) explainInto(chain []Link, e *Evaluation) []Link {
	if e.Silent != "" {
		s := StepState{Step: e.Goal, State: StateWaiting, For: "machine/" + e.Silent, Machine: e.Silent, Since: e.SilentSince, Code: api.MachineSilent}
		return []Link{{StepState: s}}
	}
	if cause, ok := g.undoing(e); ok {
		return cause
	}
	n, ok := g.index[e.Goal]
	if !ok {
		return inTheWay(e)
	}
	why := ""
	for n != nil {
		s := e.Steps[n.at]
		if s.State == StateDone || s.State == StateIdle || s.State == StateSkipped {
			break
		}
		chain = append(chain, Link{StepState: s, Why: why})
		next := g.index[s.For]
		if s.State != StateWaiting || next == nil {
			break
		}
		why = "after"
		if n.requires.has(next.at) {
			why = "requires"
		}
		n = next
	}
	if len(chain) == 0 {
		return inTheWay(e)
	}
	return chain
}

// inTheWay explains an object if no chain leads from the goal to the cause: the object is being
// deleted, or something still runs below a skipped step. It returns the step in the worst state.
func inTheWay(e *Evaluation) []Link {
	if e.Verdict == Converged {
		return nil
	}
	for _, state := range []State{StateBlocked, StateRetrying, StateRunning, StateReady, StateUndoing, StateWaiting} {
		for _, s := range e.Steps {
			if s.State == state {
				return []Link{{StepState: s}}
			}
		}
	}
	return nil
}

// undoing explains an object that is on its way down. It returns the step that waits for no other
// step.
func (g *Graph) undoing(e *Evaluation) ([]Link, bool) {
	for _, s := range e.Steps {
		if s.State == StateUndoing && g.index[s.For] == nil {
			return []Link{{StepState: s, Why: "undo"}}, true
		}
	}
	return nil, false
}
