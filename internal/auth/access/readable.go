package access

import (
	"iter"
	"slices"

	"starling.dev/starling/internal/spec/lookup"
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
	return lifecycle.Find(r.cluster, kind, func(o lifecycle.Outline) bool {
		return wanted(o) && r.caller.Has(NeedFor(Read, o.Key))
	})
}

// Lookup implements [lookup.Indexer].
func (r readable) Lookup(ix lookup.Index, kind string, terms []string) []*lifecycle.Object {
	return slices.DeleteFunc(ix.Find(r.cluster, kind, terms...), func(o *lifecycle.Object) bool {
		return !r.caller.Has(NeedFor(Read, o.Key))
	})
}
