package rollback

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// A volume or a secret can be deleted and created again, as by a pipeline. A rollback still reaches the deleted one for its day.

// Replaced returns the last deletion of a name whose object has begun without the data of that, while the data is still kept.
func Replaced(c *peer.Core, key api.Key) (peer.Deletion, bool) {
	all := c.Incarnations(key)
	deletions := peer.Deletions(all)
	if !peer.HoldsData(key) || len(deletions) == 0 || !c.Cluster(nil).Now().Before(deletions[0].KeptUntil()) {
		return peer.Deletion{}, false
	}

	successor := all[len(all)-1]
	return deletions[0], !successor.Deleted() && !slices.ContainsFunc(successor.Revs(), choosesData)
}

// choosesData reports whether a change makes a volume continue from existing data.
func choosesData(rev crdt.Rev) bool {
	return rev.Refused == "" && slices.ContainsFunc(rev.Ops, func(op crdt.Op) bool {
		request := api.Fields{op.Path: op.Value}.Strings(volume.FieldRequest)
		return len(request) == 3 && request[2] != "" && request[2] != host.FromEmpty
	})
}

// undoReplacement returns the edit that gives an object the data of a deleted one of its name. A volume sets its own aside.
func undoReplacement(c *peer.Core, key api.Key, d peer.Deletion) (peer.Edit, *api.Error) {
	if !volume.Is(key) {
		edit, fault := To(key, d.Object, d.Object.Heads())
		edit.Restores = 0 // the numbers are those of another object
		return edit, fault
	}

	deleted := volume.Read(key, engine.ShortID(d.Object), d.Object.Values(), statusOf(d.Object))
	live, _ := c.Cluster(nil).Object(key)
	return peer.Edit{Kind: peer.EditPatch, Key: key, Fields: api.Fields{volume.FieldRequest: volume.Of(live).Ask(deleted.Revive())}}, nil
}

// ReplacedWarning says that an object stays although it has replaced a deleted one, and how to undo that.
func ReplacedWarning(key api.Key, d peer.Deletion) string {
	const format = "%s stays, although it was deleted and created again since; `peer rollback %s` undoes that deletion"
	return fmt.Sprintf(format, key, SetOf(d.Rev))
}
