package decide

import (
	"slices"
	"time"
)

// witnessPause is the least time between two changes of the stored witness of a problem that is present. Each change is a write.
const witnessPause = time.Hour

// witnesses is a sender's memory of the machines that may have a problem. The problem's entry names only one of them.
type witnesses struct {
	// machines holds those of the last look that showed the problem, and the earlier ones that were not heard in that look.
	machines []string
	changed  time.Time // when the entry last got another one
}

func (p Problem) witness() string {
	if len(p.Witnesses) == 0 {
		return ""
	}
	return p.Witnesses[0]
}

// update notes a look that shows the problem. It returns the witness to store, which is the stored one while that may have the problem.
func (w *witnesses) update(stored string, p Problem, unheard []string, now time.Time) string {
	w.machines = slices.Concat([]string{p.witness()}, p.Witnesses, unheard)
	slices.Sort(w.machines)
	w.machines = slices.Compact(w.machines)

	if slices.Contains(w.machines, stored) || now.Sub(w.changed).Abs() < witnessPause {
		return stored
	}
	w.changed = now
	return p.witness()
}

// unheard returns the witnesses that may still have the problem of an entry, although a look lacks their word. The stored one is first.
func (t *Tracker) unheard(e Entry, look Look) []string {
	list := []string{e.Witness}
	if w := t.watched[e.ID]; w != nil {
		list = append(list, w.witnesses.machines...)
	}
	return slices.DeleteFunc(list, func(machine string) bool { return !look.Unknown(e.ID, machine) })
}
