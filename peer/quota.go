package peer

import (
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/namespace"
	"starling.dev/starling/lifecycle"
)

// limitsOf returns the fields of a namespace's Namespace after a change set, or nil if it has none.
func limitsOf(w *writes, edits []Edit, name string) api.Fields {
	key := namespace.Key(name)
	if i := slices.IndexFunc(edits, func(e Edit) bool { return e.Key == key }); i >= 0 {
		return fieldsAfter(w, edits[i])
	}
	if o, exists := w.c.engine.Live(crdt.Ref(key)); exists {
		return o.Values()
	}
	return nil
}

// fieldsAfter returns the fields that an edit leaves, with their defaults, or nil if it deletes the object.
func fieldsAfter(w *writes, e Edit) api.Fields {
	if e.Kind == EditDelete || (e.Kind == EditSwitch && e.Switch.Target == lifecycle.Deleted) {
		return nil
	}
	_, then := w.after(e)
	return kinds.Catalog().Effective(e.Key.Kind, then)
}

// limited returns the Namespaces that apply to a change set, by name.
func limited(w *writes, edits []Edit) map[string]api.Fields {
	all := map[string]api.Fields{}
	for _, e := range edits {
		if _, known := all[e.Key.Namespace]; !known && namespace.Counts(e.Key.Kind) {
			all[e.Key.Namespace] = limitsOf(w, edits, e.Key.Namespace)
		}
	}
	maps.DeleteFunc(all, func(_ string, limits api.Fields) bool { return limits == nil })
	return all
}

// withDefaults gives applied containers the default limits of their namespace. A rollback restores a spec as it was.
func withDefaults(w *writes, edits []Edit) []Edit {
	all := limited(w, edits)
	if len(all) == 0 {
		return edits
	}

	edits = slices.Clone(edits)
	for i, e := range edits {
		if limits, has := all[e.Key.Namespace]; has && namespace.Counts(e.Key.Kind) && e.Kind == EditApply && !e.Undo {
			edits[i].Fields = namespace.WithDefaults(limits, e.Fields)
		}
	}
	return edits
}

// checkQuotas refuses valid edits that would take a namespace beyond its quota. The return from a failed rollout may take as much
// as the namespace had before that.
func checkQuotas(w *writes, edits []Edit) *api.Error {
	all := limited(w, edits)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		after := map[api.Key]api.Fields{}
		for _, e := range edits {
			if e.Key.Namespace == name && namespace.Counts(e.Key.Kind) {
				after[e.Key] = fieldsAfter(w, e)
			}
		}
		fault := namespace.Check(w.c.Cluster(nil), name, all[name], after)
		if fault == nil {
			continue
		}

		history := newRollouts(w.c, name, edits)
		failure, undone := history.undoneFailure(edits)
		if !undone || !namespace.WithinEarlier(w.c.Cluster(nil), name, all[name], after, history.before(failure)) {
			return fault
		}
	}
	return nil
}
