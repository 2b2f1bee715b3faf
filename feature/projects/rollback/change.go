package rollback

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
)

// Change is the change set that carries out a rollback of specs.
type Change struct {
	Edits []peer.Edit
	Mode  admit.Mode
	// Message describes the change, unless its author does.
	Message string
	// Warnings name the objects that stay as they are.
	Warnings []string
	// Restores names the revision of a project that it brings back, and Undoes the change set that it undoes as a whole. Optional.
	Restores, Undoes string
}

// OfSet returns the change that undoes a change set, or only its edits of some objects.
func OfSet(c *peer.Core, set string, only []api.Key) (Change, *api.Error) {
	edits, fault := undoSet(c, set, only)
	if fault != nil {
		return Change{}, fault
	}

	change := Change{Mode: admit.Apply, Message: "roll back change set " + set} // not exact: data may depend on a value that the set added
	if len(only) == 0 {
		change.Undoes = set
	}

	var needed []peer.Edit
	for _, e := range edits {
		if e.Deletes() && !ChangesSpec(c, e) {
			change.Warnings = append(change.Warnings, e.Key.String()+" is deleted already")
			continue
		}
		needed = append(needed, e)
	}
	return change.with(needed)
}

// OfObject returns the change that restores a revision of an object. If to is empty, that is the previous one.
func OfObject(c *peer.Core, key api.Key, o *crdt.Object, to string) (Change, *api.Error) {
	if d, isReplaced := Replaced(c, key); isReplaced && to == "" && len(o.Previous()) == 0 {
		edit, fault := undoReplacement(c, key, d)
		if fault != nil {
			return Change{}, fault
		}
		return Change{Mode: admit.Exact, Message: "undo the deletion in change set " + SetOf(d.Rev)}.with([]peer.Edit{edit})
	}

	edit, name, fault := undoOne(key, o, to)
	if fault != nil {
		return Change{}, fault
	}

	change := Change{Mode: admit.Exact, Message: "roll back to revision " + name}
	if to == "" {
		change.Warnings = restOfChangeSet(c, key, o)
	}

	edits := []peer.Edit{edit}
	for _, kept := range peer.KeptImageVolumes(c, key) { // like the volumes that its spec declares
		d, _ := peer.KeptDeletion(c, kept)
		revival, fault := To(kept, d.Object, d.Object.Heads())
		if fault != nil {
			return Change{}, fault
		}
		edits = append(edits, revival)
	}
	return change.with(edits)
}

// with completes a change. It fails if none of the edits may be written.
func (c Change) with(edits []peer.Edit) (Change, *api.Error) {
	rest, kept := AsUndo(edits)
	c.Edits, c.Warnings = rest, append(c.Warnings, kept...)
	if len(rest) == 0 {
		return Change{}, api.Errorf(api.Invalid, "%s", strings.Join(c.Warnings, "\n"))
	}
	return c, nil
}

// AsUndo marks edits as those of a rollback. It leaves out the deletions of volumes and secrets, and warns of them.
func AsUndo(edits []peer.Edit) (rest []peer.Edit, warnings []string) {
	for _, e := range edits {
		e.Undo = true
		if e.Deletes() && peer.HoldsData(e.Key) {
			warnings = append(warnings, fmt.Sprintf("%s was kept, since no rollback deletes data; `peer delete %[1]s` does", e.Key))
		} else {
			rest = append(rest, e)
		}
	}
	return rest, warnings
}

// undoOne returns the edit that restores an earlier revision of the object, and the revision's name. If to is empty, it
// restores the one that served before the last change.
func undoOne(key api.Key, o *crdt.Object, to string) (peer.Edit, string, *api.Error) {
	revs := o.Previous()
	if to != "" {
		var err error
		if revs, err = o.ParseRev(to); err != nil {
			return peer.Edit{}, "", admit.NameFault(key, o, to, err)
		}
	}
	if len(revs) == 0 {
		return peer.Edit{}, "", api.Errorf(api.NotFound, "%s has no revision before %s", key, o.Current())
	}

	edit, fault := To(key, o, revs)
	if fault != nil || to != "" {
		return edit, o.RevName(revs...), fault
	}
	if served := asBefore(edit, o, lastChange(o)); served.Restores != edit.Restores {
		return served, fmt.Sprint(served.Restores), nil
	}
	return edit, o.RevName(revs...), nil
}

// restOfChangeSet warns of the configs and secrets that changed together with an object's last revision. A rollback of the
// object alone gives its old spec their new values.
func restOfChangeSet(c *peer.Core, key api.Key, o *crdt.Object) []string {
	if o.Deleted() {
		return nil
	}

	var set string
	for _, rev := range o.Revs() {
		if rev.IsRev && rev.Refused == "" {
			set = hex.EncodeToString(rev.Set[:6])
		}
	}

	var others []string
	edits, _ := undoSet(c, set, nil) // a set that can't be undone is no remedy
	for _, e := range edits {
		if e.Key != key && e.Kind == peer.EditApply && c.Catalog().Table(e.Key.Kind).HoldsValues {
			others = append(others, e.Key.String())
		}
	}
	if len(others) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("the same change set also changed %s; to undo that too, run `peer rollback %s`",
		strings.Join(others, " and "), set)}
}

// undoSet returns the edits that undo a change set, or only a part of it: each object gets back its previous spec.
func undoSet(c *peer.Core, set string, only []api.Key) ([]peer.Edit, *api.Error) {
	var edits []peer.Edit
	for _, key := range c.Keys() {
		for _, o := range c.Incarnations(key) {
			for _, rev := range o.Revs() {
				if hex.EncodeToString(rev.Set[:6]) != set || (len(only) > 0 && !slices.Contains(only, key)) {
					continue
				}
				if IsMark(rev) || peer.IsErasure(rev) {
					continue
				}
				edit, fault := Undo(key, o, rev)
				if d, isReplaced := Replaced(c, key); isReplaced && d.Rev.Change == rev.Change {
					edit, fault = undoReplacement(c, key, d)
				}
				if fault != nil {
					return nil, fault
				}
				edits = append(edits, edit)
			}
		}
	}
	if len(edits) == 0 {
		return nil, api.Errorf(api.NotFound, "unknown change set %q; `peer history` lists them", set)
	}
	return edits, nil
}
