package peer

import (
	"cmp"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

// rejectTakeover refuses to give an object an exclusive thing that another one has and keeps, or gets by the same edits.
func (w *writes) rejectTakeover(edits []Edit) *api.Error {
	var owners map[string]api.Key // by thing; read only if an edit adds one
	for _, e := range edits {
		if w.c.engine.Builtin(e.Key.Kind).Exclusive == nil || (e.Kind != EditApply && e.Kind != EditPatch) {
			continue
		}
		now, then := w.after(e)
		had := setOf(w.exclusive(e.Key, now))
		for _, thing := range w.exclusive(e.Key, then) {
			if had[thing] {
				continue
			}
			if owners == nil {
				owners = w.keptThings(edits)
			}
			if owner, taken := owners[thing]; taken && owner != e.Key {
				remedy := cmp.Or(w.c.engine.Builtin(e.Key.Kind).Sharing, "change or delete that first")
				if o, ok := w.c.Cluster(nil).Object(owner); ok && o.Fields.Has(engine.FieldParent) {
					remedy = "wait until the rollout of " + o.Fields.String(engine.FieldParent) + " is over"
				}
				return api.Errorf(api.AlreadyExists, "%s: %s belongs to %s; %s", e.Key, thing, owner, remedy)
			}
			owners[thing] = e.Key
		}
	}
	return nil
}

// exclusive returns the exclusive things of an object with some fields, which are nil if it does not exist.
func (w *writes) exclusive(key api.Key, f api.Fields) []string {
	if f == nil || f.Has(engine.FieldParent) {
		return nil
	}
	return w.c.engine.Builtin(key.Kind).Exclusive(f)
}

// keptThings returns the owner of each exclusive thing that the edits leave where it is.
func (w *writes) keptThings(edits []Edit) map[string]api.Key {
	owners := map[string]api.Key{}
	for _, kind := range kinds.Catalog().Kinds() {
		if w.c.engine.Builtin(kind.Name).Exclusive == nil {
			continue
		}
		for _, o := range w.c.Objects(kind.Name) {
			for _, thing := range w.stillUsed(o, edits) {
				owners[thing] = cmp.Or(owners[thing], o.Key)
			}

			things := w.exclusive(o.Key, o.Fields)
			i := slices.IndexFunc(edits, func(e Edit) bool { return e.Key == o.Key })
			if o.Deleted || (i >= 0 && edits[i].Kind == EditDelete) {
				continue
			}
			if i >= 0 {
				_, then := w.after(edits[i])
				kept := setOf(w.exclusive(o.Key, then))
				things = slices.DeleteFunc(things, func(thing string) bool { return !kept[thing] })
			}
			for _, thing := range things {
				owners[thing] = o.Key
			}
		}
	}
	return owners
}

// stillUsed returns the exclusive things of a ready child, which its parent may have given up in a rollout that is not
// over. Edits of the parent may pass them on.
func (w *writes) stillUsed(child *lifecycle.Object, edits []Edit) []string {
	key, err := w.c.Catalog().ParseKey(child.Fields.String(engine.FieldParent))
	if err != nil || child.Deleted || slices.ContainsFunc(edits, func(e Edit) bool { return e.Key == key }) {
		return nil
	}

	things := w.c.engine.Builtin(child.Key.Kind).Exclusive(child.Fields)
	if len(things) == 0 || !child.Status().Bool("status.ready") {
		return nil
	}
	if parent, ok := w.c.Cluster(nil).Object(key); !ok || parent.Deleted {
		return nil
	}
	return things
}

func setOf(list []string) map[string]bool {
	set := make(map[string]bool, len(list))
	for _, s := range list {
		set[s] = true
	}
	return set
}
