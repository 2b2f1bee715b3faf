package lifecycle

import (
	"cmp"
	"time"

	"starling.dev/starling/internal/retry"
)

// DefaultBudget is how often feedback may run a step again in one generation before backoff begins.
const DefaultBudget = 8

// Feedback counts how often a feedback read has run a step again. A generation lasts as long as
// everything else that the step reads is unchanged; an edit begins the next one.
type Feedback struct {
	Generation [32]byte
	Runs       int
	Last       time.Time
}

// Note adds one run.
func (f Feedback) Note(generation [32]byte, now time.Time) Feedback {
	if f.Generation != generation {
		f = Feedback{Generation: generation}
	}
	f.Runs++
	f.Last = now
	return f
}

// until returns when the next run may start: at once within the budget, then after the step's
// backoff.
func (f Feedback) until(generation [32]byte, s *Step) time.Time {
	budget := s.budget()
	if f.Generation != generation || f.Runs < budget {
		return time.Time{}
	}
	return f.Last.Add(s.Retry.Delay(f.Runs - budget + 1))
}

func (s *Step) budget() int {
	if s.Budget == 0 {
		return DefaultBudget
	}
	return s.Budget
}

// Delay returns the wait after the given number of consecutive failures, without jitter.
func (r Retry) Delay(failures int) time.Duration {
	const maxDoublings = 20
	most := cmp.Or(r.Max, time.Minute)
	if r.Base < 0 {
		return most
	}
	return retry.Delay(cmp.Or(r.Base, time.Second), most, min(failures, 1+maxDoublings))
}
