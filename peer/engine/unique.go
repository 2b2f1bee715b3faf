package engine

import "starling.dev/starling/lifecycle"

// indexUnique updates the index of the values that only one object may have, and wakes the other holders.
func (e *propagator) indexUnique(t *tracked) {
	value := ""
	if t.life != 0 && t.kind.Unique != nil {
		value = t.kind.Unique(t.snap())
	}
	if value == t.unique {
		return
	}

	e.table.holders.remove(t.unique, t)
	e.agenda.wakeIndex(e.table.holders, t.unique)
	e.agenda.wakeIndex(e.table.holders, value)
	e.table.holders.add(value, t)
	t.unique = value
}

// Holding implements [lifecycle.Finder].
func (v *view) Holding(value string) (list []*lifecycle.Object) {
	for _, t := range v.e.table.holders.sorted(value) {
		if !t.gone {
			list = append(list, t.snap())
		}
	}
	return list
}
