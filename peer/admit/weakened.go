package admit

import (
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// Weakened tracks the workloads that are privileged. Without it, each write of an operator would read all pods, and the history of
// all deployments and jobs. The zero value is ready for use, with one core and only between its turns.
type Weakened struct {
	kinds map[string]*weakenedKind
}

// weakenedKind caches the privileged specs of a kind, as of a version of the core's feed. Both maps are by namespace.
type weakenedKind struct {
	version uint64
	// unread has the objects that have changed since they were examined. They wait for a question about their namespace.
	unread map[string]map[api.Key]bool
	// specs has the privileged specs of the other objects.
	specs map[string]map[api.Key][]*lifecycle.Object
}

// feed reports the objects that have changed, as [engine.Queries.Changes] does.
type feed interface {
	Changes(kind string, since uint64, visit func(api.Key, *lifecycle.Object)) (version uint64, all bool)
}

// list returns the privileged specs of a kind in a namespace, sorted by key. examine returns those of an object that exists. It is
// called only for objects that have changed.
func (w *Weakened) list(from feed, kind, namespace string, examine func(api.Key) []*lifecycle.Object) (list []*lifecycle.Object) {
	if w.kinds == nil {
		w.kinds = map[string]*weakenedKind{}
	}
	if w.kinds[kind] == nil {
		w.kinds[kind] = &weakenedKind{}
	}

	known := w.kinds[kind]
	known.update(from, kind)
	for key := range known.unread[namespace] {
		if specs := examine(key); len(specs) > 0 {
			put(known.specs, key, specs)
		}
	}
	delete(known.unread, namespace)

	for _, key := range slices.SortedFunc(maps.Keys(known.specs[namespace]), api.Key.Compare) {
		list = append(list, known.specs[namespace][key]...)
	}
	return list
}

// update drops the cached specs of the objects that have changed.
func (k *weakenedKind) update(from feed, kind string) {
	exists := map[api.Key]bool{}
	version, all := from.Changes(kind, k.version, func(key api.Key, o *lifecycle.Object) { exists[key] = o != nil })
	k.version = version
	if all {
		k.unread = map[string]map[api.Key]bool{}
		k.specs = map[string]map[api.Key][]*lifecycle.Object{}
	}

	for key := range exists {
		delete(k.specs[key.Namespace], key)
		if exists[key] {
			put(k.unread, key, true)
		} else {
			delete(k.unread[key.Namespace], key)
		}
	}
}

// put stores a value in the map of a key's namespace.
func put[V any](byNamespace map[string]map[api.Key]V, key api.Key, value V) {
	if byNamespace[key.Namespace] == nil {
		byNamespace[key.Namespace] = map[api.Key]V{}
	}
	byNamespace[key.Namespace][key] = value
}
