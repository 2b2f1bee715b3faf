package engine

import (
	"iter"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// outline returns the outline of a live object. An unseen object is known only by its note, which lacks the target.
func (t *tracked) outline() lifecycle.Outline {
	return lifecycle.Outline{Key: api.Key(t.ref), Parent: t.parent, Machine: t.placed, MayBeStopped: t.stopped || t.unseen}
}

// Find implements [lifecycle.Finder].
func (v *view) Find(kind string, wanted func(lifecycle.Outline) bool) iter.Seq[*lifecycle.Object] {
	return find(v.e.table, kind, wanted, nil)
}

// Find implements [lifecycle.Finder], with the objects as they will be.
func (v *planView) Find(kind string, wanted func(lifecycle.Outline) bool) iter.Seq[*lifecycle.Object] {
	return find(v.e.table, kind, wanted, v.together)
}

// find yields the wanted objects of a kind, sorted by key. Those in edited replace the stored ones.
func find(e *table, kind string, wanted func(lifecycle.Outline) bool, edited map[api.Key]*lifecycle.Object) iter.Seq[*lifecycle.Object] {
	matches := func(t *tracked) bool {
		if o := edited[api.Key(t.ref)]; o != nil {
			return wanted(lifecycle.OutlineOf(o))
		}
		return wanted(t.outline())
	}

	return func(yield func(*lifecycle.Object) bool) {
		for _, t := range e.trackedIf(kind, matches) {
			o := edited[api.Key(t.ref)]
			if o == nil {
				o = t.snap()
			}
			if !yield(o) {
				return
			}
		}
	}
}

// KeysByNamespace returns the keys of [Queries.Objects], in no particular order. It decodes no object.
func KeysByNamespace(q Queries, kind string) map[string][]api.Key {
	keys := map[string][]api.Key{}
	for t := range q.e.table.ofKind[kind] {
		if t.life != 0 && !t.gone {
			keys[t.ref.Namespace] = append(keys[t.ref.Namespace], api.Key(t.ref))
		}
	}
	return keys
}
