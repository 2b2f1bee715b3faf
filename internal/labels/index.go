package labels

import (
	"cmp"
	"iter"
	"maps"
	"slices"
)

// Term is a label within a scope, such as a namespace. Without a name, it stands for the whole scope.
type Term struct{ Scope, Name, Value string }

// Terms returns the term of a scope, and then those of some labels in no particular order.
func Terms(scope string, labels map[string]string) []Term {
	terms := append(make([]Term, 0, 2+len(labels)), Term{Scope: scope})
	for name, value := range labels { // the order has no effect
		terms = append(terms, Term{scope, name, value})
	}
	return terms
}

// Index lists either labelled things or selectors. Its answers are candidates in no particular order: they include every match once,
// and the caller checks each. All methods take the result of [Terms], to which a caller may append.
type Index[K comparable] map[Term]map[K]struct{}

// Add lists a labelled thing.
func (ix Index[K]) Add(k K, terms []Term) {
	for _, term := range terms {
		if ix[term] == nil {
			ix[term] = map[K]struct{}{}
		}
		ix[term][k] = struct{}{}
	}
}

// AddSelector lists a selector. Each of its matches has all its terms, so one of them is enough.
func (ix Index[K]) AddSelector(k K, terms []Term) {
	if len(terms) > 1 {
		terms = []Term{ix.rarest(terms[1:])}
	}
	ix.Add(k, terms)
}

// Remove undoes Add or AddSelector.
func (ix Index[K]) Remove(k K, terms []Term) {
	for _, term := range terms {
		delete(ix[term], k)
		if len(ix[term]) == 0 {
			delete(ix, term)
		}
	}
}

// SelectedBy yields the things that a selector with some terms may match.
func (ix Index[K]) SelectedBy(terms []Term) iter.Seq[K] { return maps.Keys(ix[ix.rarest(terms)]) }

// Selecting returns the selectors that may match a thing with some terms.
func (ix Index[K]) Selecting(terms []Term) (list []K) {
	for _, term := range terms {
		list = slices.AppendSeq(list, maps.Keys(ix[term]))
	}
	return list
}

func (ix Index[K]) rarest(terms []Term) Term {
	return slices.MinFunc(terms, func(a, b Term) int { return cmp.Compare(len(ix[a]), len(ix[b])) })
}
