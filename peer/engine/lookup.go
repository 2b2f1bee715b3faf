package engine

import (
	"cmp"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
)

// termIndex holds a [lifecycle.Index] of the existing objects of one kind.
type termIndex struct {
	lifecycle.Index
	kind    string
	objects index                 // by term
	terms   map[*tracked][]string // sorted; only of the objects that have any
}

// topic returns the topic that is woken when an object gains or loses a term.
func (ix *termIndex) topic(term string) string { return "term/" + ix.kind + "/" + ix.Name + "/" + term }

// update lists an object under its current terms, and returns those that it has gained or lost.
func (ix *termIndex) update(t *tracked) (changed []string) {
	var now []string
	if o := t.shown(); o != nil {
		now = ix.Terms(o)
		slices.Sort(now)
	}
	before := ix.terms[t]
	if slices.Equal(before, now) {
		return nil
	}

	for _, term := range before {
		if _, kept := slices.BinarySearch(now, term); !kept {
			ix.objects.remove(term, t)
			changed = append(changed, term)
		}
	}
	for _, term := range now {
		if !ix.objects.has(term, t) {
			ix.objects.add(term, t)
			changed = append(changed, term)
		}
	}

	if len(now) == 0 {
		delete(ix.terms, t)
	} else {
		ix.terms[t] = now
	}
	return changed
}

// having returns the objects with all the terms, sorted by key.
func (ix *termIndex) having(terms []string) []*tracked {
	rarest := slices.MinFunc(terms, func(a, b string) int { return cmp.Compare(len(ix.objects[a]), len(ix.objects[b])) })
	return slices.DeleteFunc(ix.objects.sorted(rarest), func(t *tracked) bool {
		return slices.ContainsFunc(terms, func(term string) bool { return !ix.objects.has(term, t) })
	})
}

// indexOf returns an index of a kind. The first call builds it, which decodes every object of the kind.
func (e *table) indexOf(def lifecycle.Index, kind string) *termIndex {
	i, built := slices.BinarySearchFunc(e.indexes[kind], def.Name, func(ix *termIndex, name string) int { return cmp.Compare(ix.Name, name) })
	if built {
		return e.indexes[kind][i]
	}

	ix := &termIndex{Index: def, kind: kind, objects: index{}, terms: map[*tracked][]string{}}
	for _, t := range e.tracked(kind) {
		ix.update(t)
	}
	put(&e.indexes, kind, slices.Insert(e.indexes[kind], i, ix))
	return ix
}

// indexTerms updates the indexes of an object's kind, and wakes the objects that have looked up a term that it gains or loses.
func (e *propagator) indexTerms(t *tracked) {
	for _, ix := range e.table.indexes[t.ref.Kind] {
		for _, term := range ix.update(t) {
			e.agenda.wakeTopic(ix.topic(term))
		}
	}
}

// Lookup implements [lifecycle.Finder].
func (v *view) Lookup(def lifecycle.Index, kind string, terms []string) (list []*lifecycle.Object) {
	ix := v.e.table.indexOf(def, kind)
	for _, term := range terms {
		v.topics = append(v.topics, ix.topic(term))
	}

	for _, t := range ix.having(terms) {
		list = append(list, t.snap())
	}
	return list
}

// LookupKeys implements [lifecycle.Finder]. It decodes the objects, since it records their reads.
func (v *view) LookupKeys(def lifecycle.Index, kind string, terms []string) (keys []api.Key) {
	for _, o := range v.Lookup(def, kind, terms) {
		keys = append(keys, o.Key)
	}
	return keys
}

// Lookup implements [lifecycle.Finder], with the existing objects as they will be.
func (v *planView) Lookup(def lifecycle.Index, kind string, terms []string) (list []*lifecycle.Object) {
	for _, key := range v.LookupKeys(def, kind, terms) {
		o, _ := v.Object(key)
		list = append(list, o)
	}
	return list
}

// editedTerms lists the existing objects of a change set under the terms that they will have. It has the indexes that a plan has used.
type editedTerms map[*termIndex]*termIndex

// editedIndex returns the counterpart of an index for the edited objects.
func (v *planView) editedIndex(ix *termIndex) *termIndex {
	if v.edited[ix] != nil {
		return v.edited[ix]
	}

	edited := &termIndex{objects: index{}}
	for key, o := range v.together { // the order has no effect
		t := v.e.table.objects[crdt.Ref(key)]
		if key.Kind != ix.kind || o == nil || t == nil || t.life == 0 || t.gone {
			continue
		}
		for _, term := range ix.Terms(o) {
			edited.objects.add(term, t)
		}
	}
	v.edited[ix] = edited
	return edited
}

// LookupKeys implements [lifecycle.Finder].
func (v *planView) LookupKeys(def lifecycle.Index, kind string, terms []string) (keys []api.Key) {
	ix := v.e.table.indexOf(def, kind)
	for _, t := range ix.having(terms) {
		if key := api.Key(t.ref); v.together[key] == nil {
			keys = append(keys, key)
		}
	}

	for _, t := range v.editedIndex(ix).having(terms) {
		keys = append(keys, api.Key(t.ref))
	}
	slices.SortFunc(keys, api.Key.Compare)
	return keys
}
