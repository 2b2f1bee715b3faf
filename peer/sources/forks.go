package sources

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/project/fork"
)

// Incarnations returns all incarnations of a name, also the deleted ones, in the order in which they began.
type Incarnations func(api.Key) []*crdt.Object

// ForkMembership returns a function that reports whether an object is part of a fork, or the remains of a deleted one. The objects of a
// later project with that name are not. The function caches the Namespaces, so it is for one look at the cluster.
func ForkMembership(history Incarnations) func(api.Key) bool {
	ends := map[string]uint64{}
	return func(key api.Key) bool {
		name := projectOf(key)
		if name == "" {
			return false
		}

		end, known := ends[name]
		if !known {
			end = lastEnd(history(fork.Key(name)))
			ends[name] = end
		}
		if end == 0 || end == notYet {
			return end == notYet
		}

		all := history(key)
		if len(all) == 0 {
			return false
		}
		last := all[len(all)-1] // a machine that has not heard of the end may still add pods
		return last.Began() <= end || api.Fields(last.Values()).Has(fork.WorkloadMark)
	}
}

// notYet is the end of a fork that exists.
const notYet = ^uint64(0)

// lastEnd returns the HLC of the deletion of the last fork among the incarnations of a Namespace, or 0 if none is a fork.
func lastEnd(namespaces []*crdt.Object) (end uint64) {
	for _, o := range namespaces {
		if !api.Fields(o.Values()).Has(fork.FieldSource) {
			continue
		}
		if o.HoldsName() {
			return notYet
		}
		if !o.Deleted() { // it has lost against a concurrent fork, and keeps its fields when that is lifted
			continue
		}
		for _, rev := range o.Revs() {
			end = max(end, rev.HLC)
		}
	}
	return end
}

// projectOf returns the name of the project that an object is in, or whose Namespace it is.
func projectOf(key api.Key) string {
	if key == fork.Key(key.Name) {
		return key.Name
	}
	return key.Namespace
}

// GoneFork returns the deleted fork that a key would belong to, if no Namespace has had its name since.
func GoneFork(history Incarnations, key api.Key) (fork.Fork, bool) {
	name := projectOf(key)
	all := history(fork.Key(name))
	if len(all) == 0 || slices.ContainsFunc(all, (*crdt.Object).HoldsName) {
		return fork.Fork{}, false
	}
	return fork.Read(name, all[len(all)-1].Values())
}
