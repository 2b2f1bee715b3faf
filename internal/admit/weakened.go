package admit

import (
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

// Weakened tracks the pods whose isolation is weakened. The core keeps no list of pods, so without it each write of an operator would
// read all objects. The zero value is ready for use, with one core and only between its turns.
type Weakened struct {
	kinds map[string]*weakenedKind
}

// weakenedKind holds the weakened objects of a kind, as of a version of the core's feed.
type weakenedKind struct {
	version uint64
	objects map[api.Key]*lifecycle.Object
}

// feed reports the objects that have changed, as [engine.Queries.Changes] does.
type feed interface {
	Changes(kind string, since uint64, visit func(api.Key, *lifecycle.Object)) (version uint64, all bool)
}

// list returns the weakened objects of a kind in a namespace, sorted by key.
func (w *Weakened) list(from feed, kind, namespace string) (list []*lifecycle.Object) {
	if w.kinds == nil {
		w.kinds = map[string]*weakenedKind{}
	}
	if w.kinds[kind] == nil {
		w.kinds[kind] = &weakenedKind{}
	}

	known := w.kinds[kind]
	known.update(from, kind)
	for _, key := range slices.SortedFunc(maps.Keys(known.objects), api.Key.Compare) {
		if key.Namespace == namespace {
			list = append(list, known.objects[key])
		}
	}
	return list
}

func (k *weakenedKind) update(from feed, kind string) {
	found := map[api.Key]*lifecycle.Object{}
	version, all := from.Changes(kind, k.version, func(key api.Key, o *lifecycle.Object) {
		delete(k.objects, key)
		if o != nil && len(pod.Weakened(o.Fields)) > 0 {
			found[key] = o
		}
	})

	if all {
		k.objects = found
	} else {
		maps.Copy(k.objects, found)
	}
	k.version = version
}
