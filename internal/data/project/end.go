package project

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/auth/audit"
	"starling.dev/starling/internal/data/order"
	"starling.dev/starling/internal/data/rollback"
	"starling.dev/starling/internal/spec/update"
	"starling.dev/starling/internal/spec/verdict"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// Change is a change set that begins or ends a trial. It may have only its record.
type Change struct {
	Edits   []peer.Edit
	Message string
	Record  audit.Record
	// Snapshot says that the volumes concerned need snapshots first.
	Snapshot bool
	// Whole is set for a settlement.
	Whole *order.Draft
}

func (r Revision) ending(outcome verdict.State, reason string) audit.Record {
	return audit.Record{Namespace: r.namespace(), Detail: reason, Note: audit.Note{Ends: r.Set, Outcome: string(outcome)}}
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

// updatesOnTrial returns the parts whose deployments say that they are on trial with them.
func (r Revision) updatesOnTrial() []Part {
	return slices.DeleteFunc(slices.Clone(r.Parts), func(p Part) bool {
		last, onTrial := LastUpdate(p.History)
		return !onTrial || last.Change != p.Change
	})
}

// LastUpdate returns the last update of a deployment, or zero, and whether that is in effect and has not proved to work.
func LastUpdate(o *crdt.Object) (last crdt.Rev, onTrial bool) {
	for _, rev := range o.Revs() {
		isUpdate := slices.ContainsFunc(rev.Ops, func(op crdt.Op) bool { return op.Kind == crdt.OpSet && op.Path == update.FieldTrial })
		if isUpdate && rev.IsRev && rev.Refused == "" && len(rev.Parents) > 0 { // the first revision may be another deployment's export
			last = rev
		}
	}

	now := api.Fields(o.Values())
	inEffect := func(op crdt.Op) bool { return api.Below(op.Path, update.Images) && now[op.Path] == op.Value }
	return last, !o.Deleted() && now.Has(update.FieldTrial) && slices.ContainsFunc(last.Ops, inEffect)
}

// Fail returns the change that records the failure of a revision. With goBack, it also undoes all of it, unless there is an
// [Revision.Obstacle]. New objects stay, so that a person can inspect them.
func (r Revision) Fail(c *peer.Core, reason string, goBack bool) (Change, *api.Error) {
	reason = firstPart(reason)
	change := Change{Message: "the update has failed", Record: r.ending(verdict.Failed, reason)}
	change.Record.HasRun = slices.ContainsFunc(r.workloads(c), workload.mayHaveRun)

	if goBack && r.Obstacle(c) == "" {
		change.Message, change.Record.Outcome = "undo the failed change set "+r.Set, string(verdict.Undone)
		for _, p := range r.undoable() {
			edit, fault := p.undo()
			if fault != nil {
				return Change{}, fault
			}
			change.Edits = append(change.Edits, edit)
		}
		change.Edits = append(change.Edits, r.undoVariables()...)
	}

	for _, p := range r.updatesOnTrial() {
		i := slices.IndexFunc(change.Edits, func(e peer.Edit) bool { return e.Key == p.Key })
		if i < 0 {
			i, change.Edits = len(change.Edits), append(change.Edits, p.patch())
		}
		change.Edits[i].Fields[update.FieldFailure] = api.Str(failurePrefix(p.Number) + reason)
	}
	return change, nil
}

func failurePrefix(revision uint64) string { return fmt.Sprintf("revision %d: ", revision) }

// HasFailedUpdate reports whether the fields of a deployment say that the update which made one of its revisions has failed.
func HasFailedUpdate(f api.Fields, revision uint64) bool {
	return strings.HasPrefix(f.String(update.FieldFailure), failurePrefix(revision))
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

// Obstacle returns why a revision must not be undone without a person's decision, or "".
func (r Revision) Obstacle(c *peer.Core) string {
	if len(r.undoable()) == 0 {
		return "there is no earlier version to go back to"
	}

	if later := r.overtaken(c); later.Key != (api.Key{}) {
		return fmt.Sprintf("someone has changed %s since", later.Key)
	}

	var reasons []string
	for _, w := range r.workloads(c) {
		if reason := w.dataAtRisk(); reason != "" {
			reasons = append(reasons, reason)
		}
	}
	return strings.Join(reasons, ", and ")
}

// overtaken returns the last change that may be the cause of a failure instead of the revision, or else a part that a later change
// has replaced. It is zero if there is neither.
func (r Revision) overtaken(c *peer.Core) (last Part) {
	for _, w := range r.workloads(c) {
		if p := w.laterChange(c, r); p.Stamp > last.Stamp {
			last = p
		}
	}
	if i := slices.IndexFunc(r.Parts, func(p Part) bool { return p.changesSpec() && p.isReplaced(c) }); i >= 0 && last.Stamp == 0 {
		return r.Parts[i]
	}
	return last
}

// dataAtRisk returns why an older program may not suit a workload's data any more, or "". A job that has failed is no reason: the
// programs that wait for it still run, and can't restart until it is back.
func (w workload) dataAtRisk() string {
	switch {
	case w.isRunningJob():
		return fmt.Sprintf("%s still runs, and may be changing data", w.Object.Key)
	case w.isJob() && w.Eval.Verdict == lifecycle.Converged && job.Completed(w.Object):
		return fmt.Sprintf("%s has succeeded, and may have changed data", w.Object.Key)
	case !w.isJob() && w.neverGoesBack() && w.hasNewImage() && w.mayHaveRun():
		return fmt.Sprintf("the new image of %s may have run, and changed data", w.Object.Key)
	}
	return ""
}
