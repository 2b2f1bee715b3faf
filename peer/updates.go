package peer

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/project/update"
)

// withUpdates keeps the updated images of applied workloads. A rollback restores a spec as it was.
func withUpdates(c *Core, edits []Edit) []Edit {
	edits = slices.Clone(edits)
	for i, e := range edits {
		if _, updates := c.Catalog().FieldOf(e.Key.Kind, api.Child(update.Images, "any")); !updates || e.Kind != EditApply {
			continue
		}
		if e.Undo {
			edits[i].Fields = withKnownUpdates(c, e)
		} else if last := lastFields(c, e); last != nil {
			edits[i].Fields = update.Carry(last, e.Fields)
		}
	}
	return edits
}

// withKnownUpdates returns the fields of a rollback without the updated images that some machine would ignore. Undoing a deletion adds
// those, and must work during an upgrade.
func withKnownUpdates(c *Core, e Edit) api.Fields {
	fields := e.Fields.Clone()
	for _, container := range fields.Keys(update.Images) {
		if c.BehindForUpdate(e.Key, update.Tag(fields, container)) != "" {
			delete(fields, api.Child(update.Images, container))
		}
	}
	return fields
}

// BehindForUpdate returns a machine whose peer would ignore the update of a workload's tag, or "".
func (c *Core) BehindForUpdate(key api.Key, tag string) string {
	if update.IsInRegistry(tag) && !c.Catalog().Table(key.Kind).HasContainers {
		return ""
	}
	return level.Behind(c.Cluster(nil), level.Retention)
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
