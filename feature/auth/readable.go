package auth

import (
	"iter"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// Readable returns a cluster whose lists have only the objects that the caller may read, so that no warning names another.
func (c Caller) Readable(all lifecycle.Cluster) lifecycle.Cluster { return readable{all, c} }

// cluster can be embedded without hiding the method Cluster.
type cluster = lifecycle.Cluster

type readable struct {
	cluster
	caller Caller
}

func (r readable) Objects(kind string) []*lifecycle.Object {
	return slices.Collect(r.Find(kind, func(lifecycle.Outline) bool { return true }))
}

// Find implements [lifecycle.Finder].
func (r readable) Find(kind string, wanted func(lifecycle.Outline) bool) iter.Seq[*lifecycle.Object] {
	return r.cluster.Find(kind, func(o lifecycle.Outline) bool {
		return wanted(o) && !r.hides(o.Key)
	})
}

// Lookup implements [lifecycle.Finder].
func (r readable) Lookup(ix lifecycle.Index, kind string, terms []string) []*lifecycle.Object {
	return r.only(r.cluster.Lookup(ix, kind, terms))
}

// LookupKeys implements [lifecycle.Finder].
func (r readable) LookupKeys(ix lifecycle.Index, kind string, terms []string) []api.Key {
	return slices.DeleteFunc(slices.Clone(r.cluster.LookupKeys(ix, kind, terms)), r.hides)
}

// Holding implements [lifecycle.Finder].
func (r readable) Holding(value string) []*lifecycle.Object { return r.only(r.cluster.Holding(value)) }

// Kin implements [lifecycle.Cluster].
func (r readable) Kin(namespace, kin string) []*lifecycle.Object {
	return r.only(r.cluster.Kin(namespace, kin))
}

// Nearest suggests no key, since the nearest one may be hidden.
func (readable) Nearest(_, _ string) string { return "" }

func (r readable) hides(key api.Key) bool { return !r.caller.Has(NeedFor(Read, key)) }

func (r readable) only(all []*lifecycle.Object) (list []*lifecycle.Object) {
	for _, o := range all {
		if !r.hides(o.Key) {
			list = append(list, o)
		}
	}
	return list
}
