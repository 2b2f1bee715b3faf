package peer

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

// erasure ends the time for which the data of a deleted incarnation is kept, and that of all earlier ones of its name. No object has
// this field, so no other edit yields the operation, and a peer that doesn't know it sees no difference.
var erasure = crdt.Op{Kind: crdt.OpUnset, Path: "lifecycle.kept"}

// HoldsData reports whether an object has data outside of the log, which is kept for [volume.Kept] after its deletion.
func HoldsData(key api.Key) bool { return volume.Is(key) || kinds.Catalog().Table(key.Kind).Sealed }

// Deletes reports whether an edit deletes its object.
func (e Edit) Deletes() bool {
	return e.Kind == EditDelete || (e.Kind == EditSwitch && e.Switch.Target == lifecycle.Deleted && !e.Switch.Cancel)
}

// Erase returns the edit that deletes an object if it exists, and erases the data of all its incarnations.
func Erase(key api.Key) Edit {
	return Edit{Kind: EditSwitch, Key: key, Switch: Switch{Target: lifecycle.Deleted, erase: true}}
}

// IsErasure reports whether a change is that of [Erase].
func IsErasure(rev crdt.Rev) bool { return rev.Refused == "" && slices.Contains(rev.Ops, erasure) }

// Deletion is the end of an incarnation.
type Deletion struct {
	Object *crdt.Object
	// Rev is the last change that has deleted it.
	Rev crdt.Rev
	// Erased means that an admin has had its data erased.
	Erased bool
}

// KeptUntil returns the time from which its data may be gone. It is zero after an erasure.
func (d Deletion) KeptUntil() time.Time {
	if d.Erased {
		return time.Time{}
	}
	return time.UnixMilli(crdt.Millis(d.Rev.HLC)).Add(volume.Kept)
}

// Deletions returns the ends of the deleted incarnations of a name, the newest first.
func Deletions(incarnations []*crdt.Object) (list []Deletion) {
	erased := false
	for _, o := range slices.Backward(incarnations) {
		if !o.Deleted() {
			continue
		}

		d := Deletion{Object: o}
		revs := o.Revs()
		for _, rev := range revs {
			if rev.Deletes && rev.Refused == "" {
				d.Rev = rev
			}
		}
		if !d.Rev.Deletes { // it has never existed
			continue
		}

		// An incarnation that a concurrent edit has revived inherits the changes of the erased one.
		erased = erased || slices.ContainsFunc(revs, func(rev crdt.Rev) bool { return IsErasure(rev) && rev.Stamp > d.Rev.Stamp })
		d.Erased = erased
		list = append(list, d)
	}
	return list
}

// KeptDeletion returns the last deletion of a name that has no object now, if its data is still kept.
func KeptDeletion(c *Core, key api.Key) (Deletion, bool) {
	if _, exists := c.engine.Live(crdt.Ref(key)); exists || !HoldsData(key) {
		return Deletion{}, false
	}

	all := Deletions(c.Incarnations(key))
	if len(all) == 0 || !c.turn.Now.Before(all[0].KeptUntil()) {
		return Deletion{}, false
	}
	return all[0], true
}

// KeptImageVolumes returns the deleted implicit volumes of a deleted workload, as far as their data is still kept. Its spec does not
// name them.
func KeptImageVolumes(c *Core, owner api.Key) (keys []api.Key) {
	if _, exists := c.engine.Live(crdt.Ref(owner)); exists || len(c.Incarnations(owner)) == 0 {
		return nil
	}

	for _, key := range c.Keys() {
		if !volume.Is(key) || key.Namespace != owner.Namespace {
			continue
		}
		d, isKept := KeptDeletion(c, key)
		if !isKept {
			continue
		}
		spec := api.Fields(d.Object.Values())
		if spec.Bool(volume.FieldImplicit) && spec.String(volume.FieldOwner) == owner.String() {
			keys = append(keys, key)
		}
	}
	return keys
}

// prepareErasure converts the edit of [Erase] to a change. If the object exists, expand has put its deletion first.
func (w *writes) prepareErasure(key api.Key) (crdt.Change, Outcome, *api.Error) {
	o, exists := w.c.engine.Live(crdt.Ref(key))
	if !exists {
		all := Deletions(w.c.Incarnations(key))
		if len(all) == 0 {
			return crdt.Change{}, Outcome{}, api.Errorf(api.NotFound, "%s has never existed; list the objects with `peer get`", key)
		}
		o = all[0].Object
	}

	change := crdt.Change{Object: crdt.Ref(key), Incarnation: o.ID(), Parents: o.Heads(), Ops: []crdt.Op{erasure}}
	return change, Outcome{Key: key, ID: engine.ShortID(o), Result: "erased"}, nil
}
