package peer

import (
	"cmp"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
)

// losers returns deletions of incarnations that lost the name to this object. They were created on
// the other side of a partition. Deleting the name deletes them as well, so that none of them takes
// it and starts. An applied spec settles which incarnation is meant, as with two values of one
// field. Incarnations that the author has not heard of stay.
func (w *writes) losers(edit Edit, ch crdt.Change) []crdt.Change {
	o, live := w.c.engine.Live(ch.Object)
	if !live || edit.Kind != EditApply && edit.Kind != EditDelete {
		return nil
	}
	var deletions []crdt.Change
	for _, loser := range o.Losers() {
		if kinds.Catalog().SpecOwner(ch.Object.Kind, loser.Creator) != api.People {
			continue // its loop settles that
		}
		note := cmp.Or(ch.Message, "it lost its name to the one that "+o.Creator()+" created")
		for _, life := range w.c.replica.State().Incarnations(ch.Object) {
			if life.ID() == loser.ID {
				deletions = append(deletions, crdt.Change{
					Object: ch.Object, Incarnation: loser.ID, Parents: life.Heads(), Author: ch.Author, Message: note, Set: ch.Set,
					Ops: []crdt.Op{{Kind: crdt.OpDelete}},
				})
			}
		}
	}
	return deletions
}

// settling returns edits that write conflicting fields again, if the edit states their current
// value. Conflicts come from people who changed a field differently during a partition. The
// repeated value resolves them.
func settling(edit Edit, old *crdt.Object, current api.Fields, edits []api.FieldDiff) []api.FieldDiff {
	if kinds.Catalog().SpecOwner(edit.Key.Kind, old.Creator()) != api.People {
		return nil // its loop resolves that
	}
	var again []api.FieldDiff
	for _, c := range old.Conflicts() {
		_, named := edit.Fields[c.Path]
		named = named || slices.Contains(edit.Unset, c.Path) || edit.Kind == EditApply && api.Below(c.Path, "spec")
		if named && !slices.ContainsFunc(edits, func(e api.FieldDiff) bool { return e.Path == c.Path }) {
			again = append(again, api.FieldDiff{Path: c.Path, Old: current[c.Path], New: current[c.Path]})
		}
	}
	return again
}
