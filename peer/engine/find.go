package engine

import (
	"iter"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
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
		for _, t := range matching(e, kind, matches) {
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

// matching returns the live objects of a kind that match, sorted by key.
func matching(e *table, kind string, matches func(*tracked) bool) (list []*tracked) {
	if e.catalog.evicts(kind) {
		return e.trackedIf(kind, matches)
	}

	for _, o := range e.list(kind) { // it is cached, which spares a walk over all pods
		if t := e.objects[crdt.Ref(o.Key)]; matches(t) {
			list = append(list, t)
		}
	}
	return list
}

// KeysByNamespace returns the keys of [Queries.Objects], in no particular order. It decodes no object.
func KeysByNamespace(q Queries, kind string) map[string][]api.Key {
	keys := map[string][]api.Key{}
	for ref, t := range q.e.table.objects {
		if ref.Kind == kind && t.life != 0 && !t.gone {
			keys[ref.Namespace] = append(keys[ref.Namespace], api.Key(ref))
		}
	}
	return keys
}
