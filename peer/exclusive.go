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
	added := make([][]string, len(edits))
	for i, e := range edits {
		added[i] = w.addedThings(e)
	}
	all := slices.Concat(added...)
	if len(all) == 0 {
		return nil
	}

	owners := w.keptThings(all, edits)
	for i, e := range edits {
		for _, thing := range added[i] {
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

// addedThings returns the exclusive things that an edit gives to its object.
func (w *writes) addedThings(e Edit) []string {
	if w.c.engine.Builtin(e.Key.Kind).Exclusive == nil || (e.Kind != EditApply && e.Kind != EditPatch) {
		return nil
	}

	now, then := w.after(e)
	had := setOf(w.exclusive(e.Key, now))
	return slices.DeleteFunc(w.exclusive(e.Key, then), func(thing string) bool { return had[thing] })
}

// exclusive returns the exclusive things of an object with some fields, which are nil if it does not exist.
func (w *writes) exclusive(key api.Key, f api.Fields) []string {
	if f == nil || f.Has(engine.FieldParent) {
		return nil
	}
	return w.c.engine.Builtin(key.Kind).Exclusive(f)
}

// keptThings returns the owner of each wanted exclusive thing that the edits leave where it is. It may include other things.
func (w *writes) keptThings(wanted []string, edits []Edit) map[string]api.Key {
	owners := map[string]api.Key{}
	for _, kind := range kinds.Catalog().Kinds() {
		thingsOf := w.c.engine.Builtin(kind.Name).Exclusive
		if thingsOf == nil {
			continue
		}

		byThing := lifecycle.Index{Name: "exclusive", Terms: func(o *lifecycle.Object) []string { return shortened(thingsOf(o.Fields)) }}
		for _, o := range byThing.FindAny(w.c.Cluster(nil), kind.Name, append(wanted, manyThings)...) {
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

// manyThings is the only term of an object with more than maxThings. A range can publish thousands of ports for each replica.
const (
	manyThings = "many things"
	maxThings  = 32
)

func shortened(things []string) []string {
	if len(things) > maxThings {
		return []string{manyThings}
	}
	return things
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
