package decide

import (
	"slices"
	"time"
)

// isCovered reports whether a problem needs no message, because an entry that is as severe tells of its cause, or of another effect of
// that. A cause is never covered by its effects: the link between them may be wrong.
func isCovered(p Problem, entries []Entry, shown map[string]Problem) bool {
	if p.Cause == "" || p.Cause == p.ID {
		return false
	}

	return slices.ContainsFunc(entries, func(e Entry) bool {
		isRelated := e.ID == p.Cause || (shown[e.ID].Cause == p.Cause && !shown[e.ID].Silenced)
		return isRelated && e.Ended == 0 && !e.Silenced && e.Severity >= p.Severity
	})
}

// waitsByCause notes that some problems are present. It returns the longest wait for each cause, since that is due with its first effect.
func (t *Tracker) waitsByCause(pending []Problem, step time.Duration) map[string]time.Duration {
	longest := map[string]time.Duration{}
	for _, p := range pending {
		if w := t.note(p.ID, step, true, false); !p.Silenced {
			longest[p.Cause] = max(longest[p.Cause], w.lasted)
		}
	}
	return longest
}
