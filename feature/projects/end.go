package projects

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/kinds/project/verdict"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/audit"
	"starling.dev/starling/peer/order"
)

// Change is a change set that begins or ends a trial. It may have only its record.
type Change struct {
	Edits   []peer.Edit
	Message string
	Record  audit.Record
	// Snapshot says that the volumes concerned need snapshots first.
	Snapshot bool
	// Whole is set for a settlement, and for a way back in one project.
	Whole *order.Draft
}

func (r Revision) ending(outcome verdict.State, reason string) audit.Record {
	return audit.Record{Namespace: r.namespace(), Detail: reason, Note: audit.Note{Ends: r.Set, Outcome: outcome}}
}

// pass returns the change that ends the trial of a revision that works.
func (r Revision) pass() Change {
	change := Change{Message: "the update works", Record: r.ending(verdict.Worked, "")}
	for _, p := range r.updatesOnTrial() {
		edit := p.patch()
		edit.Unset = []string{update.FieldTrial}
		change.Edits = append(change.Edits, edit)
	}
	return change
}

// Fail returns the change that records the failure of a revision. With goBack, it also undoes all of it, unless there is an
// [Revision.Obstacle]. New objects stay, so that a person can inspect them.
func (r Revision) Fail(c *peer.Core, reason string, goBack bool) (Change, *api.Error) {
	reason = firstPart(reason)
	change := Change{Message: "the update has failed", Record: r.ending(verdict.Failed, reason)}
	change.Record.HasRun = slices.ContainsFunc(r.workloads(c), workload.mayHaveRun)

	if goBack && r.Obstacle(c) == "" {
		change.Message, change.Record.Outcome = "undo the failed change set "+r.Set, verdict.Undone
		for _, p := range r.undoable() {
			edit, fault := p.undo()
			if fault != nil {
				return Change{}, fault
			}
			change.Edits = append(change.Edits, edit)
		}
		change.Edits = append(change.Edits, r.undoVariables()...)
		if name := r.namespace(); name != "" { // no deploy may come between
			change.Whole = &order.Draft{Project: name, Undoes: r.Set, After: peer.OrderOf(c, name).Tips()}
		}
	}

	for _, p := range r.updatesOnTrial() {
		i := slices.IndexFunc(change.Edits, func(e peer.Edit) bool { return e.Key == p.Key })
		if i < 0 {
			i, change.Edits = len(change.Edits), append(change.Edits, p.patch())
		}
		change.Edits[i].Fields[update.FieldFailure] = api.Str(fmt.Sprintf("revision %d: %s", p.Number, reason))
	}
	return change, nil
}

// undoable returns the parts that go back after a failure. The inventory of a Compose project lists the new objects too.
func (r Revision) undoable() []Part {
	return slices.DeleteFunc(slices.Clone(r.Parts), func(p Part) bool {
		return !p.changesSpec() || p.creates() || volume.Is(p.Key) || p.isInventory()
	})
}

func (p Part) isInventory() bool { return p.Key == config.Key(p.Key.Namespace, config.Inventory) }

// undoVariables returns the edits that restore the inventories' variables, so that later deploys don't bring the failed values back.
func (r Revision) undoVariables() (edits []peer.Edit) {
	paths := []string{config.InventoryVariables, config.InventorySources}
	for _, p := range r.Parts {
		if !p.isInventory() || !slices.ContainsFunc(p.Ops, func(op crdt.Op) bool { return slices.Contains(paths, op.Path) }) {
			continue
		}
		before, fault := rollback.Undo(p.Key, p.History, p.Rev)
		if p.creates() || fault != nil {
			continue
		}

		edit := p.patch()
		for _, path := range paths {
			if list, had := before.Fields[path]; had {
				edit.Fields[path] = list
			} else {
				edit.Unset = append(edit.Unset, path)
			}
		}
		edits = append(edits, edit)
	}
	return edits
}

// undo returns the edit that undoes a part. That of an update leaves the later edits of other fields in place.
func (p Part) undo() (peer.Edit, *api.Error) {
	before, fault := rollback.Undo(p.Key, p.History, p.Rev)
	if fault != nil || !p.isUpdate() {
		before.Undo, before.Base = true, p.History.Heads()[0]
		return before, fault
	}

	edit := p.patch()
	edit.Restores, edit.Unset = before.Restores, []string{update.FieldTrial}
	for _, container := range api.Fields(p.History.Values()).Keys(update.Images) {
		if path := api.Child(update.Images, container); before.Fields.Has(path) {
			edit.Fields[path] = before.Fields[path]
		} else {
			edit.Unset = append(edit.Unset, path)
		}
	}
	return edit, nil
}
