package lifecycle

import (
	"fmt"
	"time"

	"starling.dev/starling/api"
)

// DefaultEntries is how many entries a loop may write about one object at once. After that it earns
// one more each EntryEvery. This bounds its rate in the long run, whatever makes its steps run
// again.
const (
	DefaultEntries = 60
	EntryEvery     = 2 * time.Second
)

// Entries measures what one loop has written about one object, as a leaky bucket. Earned is the
// time at which the loop will have earned all of it. The zero value has written nothing.
type Entries struct{ Earned time.Time }

// Note adds one entry.
func (e Entries) Note(now time.Time) Entries {
	if e.Earned.Before(now) {
		e.Earned = now
	}
	e.Earned = e.Earned.Add(EntryEvery)
	return e
}

// Until returns when the next step may start. That leaves room for the two entries that a step
// writes, one for its start and one for its end.
func (e Entries) Until(budget int) time.Time {
	if e.Earned.IsZero() {
		return time.Time{}
	}
	return e.Earned.Add(-time.Duration(budget-2) * EntryEvery)
}

// Budget returns how many entries a loop may write at once about one object of the kind.
func (g *Graph) Budget(loop string) int {
	if own := g.budgets[loop]; own > 0 {
		return own
	}
	return DefaultEntries
}

// earned returns when the step's loop may write about the object again, and the loop's budget.
func (v *evaluator) earned(n *node) (until time.Time, budget int) {
	if v.env.Entries == nil {
		return until, 0
	}
	budget = v.g.Budget(n.loop)
	return v.env.Entries(n.loop).Until(budget), budget
}

// overdrawn reports whether the step must wait because its loop has spent its entry budget for the
// object. An undo never waits for the budget.
func (v *evaluator) overdrawn(n *node, s *StepState) bool {
	until, budget := v.earned(n)
	if !v.env.Now.Before(until) {
		return false
	}
	s.State, s.Until, s.Code = StateRetrying, until, api.EntriesSpent
	s.Message = fmt.Sprintf("loop %s has used its budget of %d log entries for this object, and gets one more every %s", n.loop, budget, EntryEvery)
	v.wake(until)
	return true
}
