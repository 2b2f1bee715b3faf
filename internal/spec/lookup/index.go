package lookup

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// Index defines a secondary index. It can serve several built-in kinds.
type Index struct {
	// Name is unique among all indexes.
	Name string
	// Terms returns a new list of the terms of an object, in any order. They depend on the object alone, and none is empty.
	Terms func(*lifecycle.Object) []string
}

// Indexer is a [lifecycle.View] that maintains indexes.
type Indexer interface {
	// Lookup implements [Index.Find].
	Lookup(ix Index, kind string, terms []string) []*lifecycle.Object
}

// KeyIndexer is an [Indexer] that can return only the keys.
type KeyIndexer interface {
	LookupKeys(ix Index, kind string, terms []string) []api.Key
}

// Find returns a new list of those [lifecycle.View.Objects] of a kind that have all the terms, of which there must be at least one.
// An object that derives fields from the list is evaluated again when another one gains or loses one of the terms.
func (ix Index) Find(v lifecycle.View, kind string, terms ...string) (list []*lifecycle.Object) {
	if indexer, ok := v.(Indexer); ok {
		return indexer.Lookup(ix, kind, terms)
	}

	for _, o := range v.Objects(kind) {
		if ix.Has(o, terms...) {
			list = append(list, o)
		}
	}
	return list
}

// FindAny is like Find, for the objects that have at least one of the terms.
func (ix Index) FindAny(v lifecycle.View, kind string, terms ...string) (list []*lifecycle.Object) {
	for _, term := range terms {
		list = append(list, ix.Find(v, kind, term)...)
	}

	slices.SortFunc(list, func(a, b *lifecycle.Object) int { return a.Key.Compare(b.Key) })
	return slices.CompactFunc(list, func(a, b *lifecycle.Object) bool { return a.Key == b.Key })
}

// Has reports whether an object has all the terms.
func (ix Index) Has(o *lifecycle.Object, terms ...string) bool {
	own := ix.Terms(o)
	return !slices.ContainsFunc(terms, func(term string) bool { return !slices.Contains(own, term) })
}
