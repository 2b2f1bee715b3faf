package rollback

import (
	"encoding/hex"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
)

// Undo returns the edit that gives an object the spec from before one of its changes.
func Undo(key api.Key, o *crdt.Object, rev crdt.Rev) (peer.Edit, *api.Error) {
	if len(rev.Parents) == 0 {
		return peer.Edit{Kind: peer.EditDelete, Key: key}, nil
	}
	edit, fault := To(key, o, rev.Parents)
	if fault != nil {
		return edit, fault
	}
	return asBefore(edit, o, rev), nil
}

// To returns the edit that gives an object the spec of some revisions.
func To(key api.Key, o *crdt.Object, revs []crdt.ID) (peer.Edit, *api.Error) {
	spec, err := o.SpecAt(revs...)
	if err != nil {
		return peer.Edit{}, api.Errorf(api.NotFound, "%s: %w", key, err)
	}
	return restoring(key, o, numberOf(o, revs), spec), nil
}

// At returns the edit that gives an object its spec of a clock reading. That is a deletion if it did not exist then.
func At(c *peer.Core, key api.Key, stamp uint64) (peer.Edit, *api.Error) {
	incarnations := c.Incarnations(key)
	for i, o := range slices.Backward(incarnations) {
		heads := o.HeadsAt(stamp)
		isGone := slices.ContainsFunc(o.Revs(), func(rev crdt.Rev) bool { return rev.Deletes && rev.Refused == "" && rev.Stamp <= stamp })
		if len(heads) == 0 || isGone {
			continue
		}

		edit, fault := To(key, o, heads)
		edit = asServed(edit, o)
		if i < len(incarnations)-1 {
			edit.Restores = 0 // the numbers are those of another object
		}
		return edit, fault
	}
	return peer.Edit{Kind: peer.EditDelete, Key: key}, nil
}

// numberOf returns the highest revision number among some changes of an object.
func numberOf(o *crdt.Object, changes []crdt.ID) (number uint64) {
	for _, rev := range o.Revs() {
		if slices.Contains(changes, rev.Change) {
			number = max(number, rev.Number)
		}
	}
	return number
}

// IsMark reports whether a change only records a snapshot or a restore.
func IsMark(rev crdt.Rev) bool {
	return !rev.IsRev && slices.ContainsFunc(rev.Ops, func(op crdt.Op) bool {
		return op.Path == volume.FieldSnapshot || op.Path == volume.FieldRestore
	})
}

// WithoutRestore returns fields that a person applies without the record of a restore. An exported object has that, and it would be wrong
// for another object.
func WithoutRestore(f api.Fields) api.Fields {
	if !f.Has(volume.FieldRestore) {
		return f
	}
	f = f.Clone()
	delete(f, volume.FieldRestore)
	return f
}

// SetOf returns the name of the change set that a change belongs to.
func SetOf(rev crdt.Rev) string { return hex.EncodeToString(rev.Set[:6]) }
