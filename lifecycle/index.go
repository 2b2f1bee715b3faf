package lifecycle

import (
	"slices"
)

// Index finds objects by their content without reading all of them. It says under which terms an object is listed, such as its labels
// or its hosts, and can serve several built-in kinds. The engine builds it at its first use, and then updates it with each change.
type Index struct {
	// Name is unique among all indexes.
	Name string
	// Terms returns a new list of the terms of an object, in any order. They depend on the object alone, and none is empty.
	Terms func(*Object) []string
}

// Find returns a new list of those [View.Objects] of a kind that have all the terms, of which there must be at least one.
// An object that derives fields from the list is evaluated again when another one gains or loses one of the terms.
func (ix Index) Find(v View, kind string, terms ...string) []*Object {
	return v.Lookup(ix, kind, terms)
}

// FindAny is like Find, for the objects that have at least one of the terms.
func (ix Index) FindAny(v View, kind string, terms ...string) (list []*Object) {
	for _, term := range terms {
		list = append(list, ix.Find(v, kind, term)...)
	}

	slices.SortFunc(list, func(a, b *Object) int { return a.Key.Compare(b.Key) })
	return slices.CompactFunc(list, func(a, b *Object) bool { return a.Key == b.Key })
}

// Has reports whether an object has all the terms.
func (ix Index) Has(o *Object, terms ...string) bool {
	own := ix.Terms(o)
	return !slices.ContainsFunc(terms, func(term string) bool { return !slices.Contains(own, term) })
}
