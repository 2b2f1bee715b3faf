package engine

import "starling.dev/starling/lifecycle"

// indexUnique updates the index of the values that only one object may have, and wakes the other holders.
func (e *world) indexUnique(t *tracked) {
	value := ""
	if t.life != 0 && t.kind.Unique != nil {
		value = t.kind.Unique(t.snap())
	}
	if value == t.unique {
		return
	}

	e.holders.remove(t.unique, t)
	e.wakeIndex(e.holders, t.unique)
	e.wakeIndex(e.holders, value)
	e.holders.add(value, t)
	t.unique = value
}

// Holding implements [lifecycle.Holders].
func (v *view) Holding(value string) (list []*lifecycle.Object) {
	for _, t := range v.e.holders.sorted(value) {
		if !t.gone {
			list = append(list, t.snap())
		}
	}
	return list
}
