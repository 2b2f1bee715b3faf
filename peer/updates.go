package peer

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/spec/update"
)

// withUpdates keeps the updated images of applied deployments and jobs. A rollback restores a spec as it was.
func withUpdates(c *Core, edits []Edit) []Edit {
	edits = slices.Clone(edits)
	for i, e := range edits {
		if _, updates := c.Catalog().FieldOf(e.Key.Kind, api.Child(update.Images, "any")); !updates || e.Kind != EditApply || e.Undo {
			continue
		}
		if last := lastFields(c, e); last != nil {
			edits[i].Fields = update.Carry(last, e.Fields)
		}
	}
	return edits
}

// lastFields returns the fields of the workload that an edit continues, or nil. It also continues the images of a deleted one,
// since it gets the volumes of that, unless it demands a new object.
func lastFields(c *Core, e Edit) api.Fields {
	if live, exists := c.engine.Live(crdt.Ref(e.Key)); exists {
		return live.Values()
	}

	deleted := c.Incarnations(e.Key)
	if len(deleted) == 0 || e.MustNotExist {
		return nil
	}
	return deleted[len(deleted)-1].Values()
}
