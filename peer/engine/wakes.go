package engine

import (
	"math"
	"time"

	"starling.dev/starling/internal/queue"
)

// wakeQueue orders the dates at which objects must be evaluated. An outdated one only causes a needless evaluation.
//
// The core's time never runs backwards by its monotonic reading, but its date does when the clock is set back.
type wakeQueue struct {
	queue.Queue[*tracked]
	now time.Time // of the last call of due
}

// jumpSlack is how far a clock may be set without a correction of the queue.
const jumpSlack = 10 * time.Millisecond

func dateOf(t time.Time) time.Duration { return time.Duration(t.UnixNano()) }

// add ignores the zero time.
func (q *wakeQueue) add(at time.Time, t *tracked) {
	if at.IsZero() {
		return
	}
	if left := at.Sub(q.now); (at.Round(0).Sub(q.now) - left).Abs() > jumpSlack { // it was computed before the clock was set
		at = q.now.Add(left)
	}
	if n := dateOf(at); n != t.wake { // most evaluations ask for the same time again
		t.wake = n
		q.Add(n, t)
	}
}

// next returns the first date. It has a monotonic reading if the core's time has one, so that it compares with other timers.
func (q *wakeQueue) next(now time.Time) time.Time {
	if q.Len() == 0 {
		return time.Time{}
	}
	return now.Add(time.Unix(0, int64(q.First())).Sub(now))
}

// due removes and returns the objects that are due. After the clock was set back, all are, since their dates may be far too late.
func (q *wakeQueue) due(now time.Time) (list []*tracked) {
	end := dateOf(now)
	if q.now.Round(0).Sub(now) > jumpSlack {
		end = math.MaxInt64
	}
	q.now = now

	for q.Len() > 0 && q.First() <= end {
		_, t, _ := q.Next(end)
		t.wake, list = 0, append(list, t)
	}
	sortTracked(list)
	return list
}
