package decide

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Wait is a problem that has not lasted long enough yet, or has not been gone for long enough. The next sender continues it.
type Wait struct {
	ID string `json:"id"`
	// Since is the Unix time in seconds at which the problem was first seen or, with Gone, first absent.
	Since int64 `json:"since"`
	Gone  bool  `json:"gone,omitempty"`
}

// Waits returns the waits to store beside the entries that [Tracker.Observe] has returned. One look alone begins none.
func (t *Tracker) Waits(r Rules, entries []Entry) (waits []Wait) {
	ended := map[string]bool{}
	for _, e := range entries {
		ended[e.ID] = e.Ended != 0
	}

	for id, w := range t.watched {
		switch over, entered := ended[id]; {
		case entered && !over && w.missed > 0:
			waits = append(waits, Wait{ID: id, Since: w.gone.Unix(), Gone: true})
		case !entered && !w.entered && w.confirmed && (w.lasted < r.For || !w.seen):
			waits = append(waits, Wait{ID: id, Since: w.began.Unix()})
		}
	}
	return oldest(waits, entries)
}

// oldest sorts waits, and returns those that fit into a ledger with some entries.
func oldest(waits []Wait, entries []Entry) []Wait {
	slices.SortFunc(waits, func(a, b Wait) int { return cmp.Or(cmp.Compare(a.Since, b.Since), cmp.Compare(a.ID, b.ID)) })
	return waits[:min(len(waits), max(maxMerged-len(entries), 0))]
}

// resume makes the watches agree with the ledger. A problem whose entry is gone begins again, and the waits of other senders continue.
func (t *Tracker) resume(r Rules, entries []Entry, look Look, step time.Duration) {
	entered := map[string]bool{}
	for _, e := range entries {
		entered[e.ID] = true
	}
	maps.DeleteFunc(t.watched, func(id string, w *watch) bool { return w.entered && !entered[id] })

	for _, wait := range look.Waits {
		since := time.Unix(wait.Since, 0)
		switch passed := look.At.Sub(since); { // a wait that should have ended long ago had no sender to watch it
		case t.watched[wait.ID] != nil || passed < 0 || wait.Gone != entered[wait.ID]:
		case wait.Gone && passed < r.EndAfter+amnesia:
			t.watched[wait.ID] = &watch{gone: since, missed: passed - step, absent: true}
		case !wait.Gone && passed < r.For+amnesia:
			t.watched[wait.ID] = &watch{began: since, lasted: passed - step, confirmed: true}
		}
	}
}
