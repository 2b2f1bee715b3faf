package decide

import (
	"slices"
	"time"
)

// lateEffect is how long after its alert a cause stands for new problems that are only likely its effects. A fault that has been
// there for days must not hide a new outage.
const lateEffect = 10 * time.Minute

// IsOld reports whether an entry no longer stands for new likely effects. wait is [Rules.For].
func (e Entry) IsOld(wait time.Duration, now time.Time) bool {
	return now.Sub(e.Began()) >= wait+lateEffect
}

// isCovered reports whether a problem needs no message, because an entry that is as severe tells of its cause, or of another effect of
// that. A cause is never covered by its effects: the link between them may be wrong.
func (t *Tracker) isCovered(r Rules, p Problem, entries []Entry, shown map[string]Problem) bool {
	if p.Cause == "" || p.Cause == p.ID {
		return false
	}

	return slices.ContainsFunc(entries, func(e Entry) bool {
		if e.Silenced { // no receiver has heard of its worst severity
			e.Severity = shown[e.ID].Severity
		}
		isRelated := e.ID == p.Cause || (shown[e.ID].Cause == p.Cause && !shown[e.ID].Silenced && !e.Silenced)
		inTime := !p.Likely || t.watched[p.ID].covered || !e.IsOld(r.For, t.looked)
		return isRelated && inTime && e.Ended == 0 && e.Severity >= p.Severity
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
