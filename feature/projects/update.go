package projects

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/kinds/project/verdict"
)

// An update is judged and ended like a deploy. Its deployments mark it too, since it holds up the next update for longer than notes last.

// Update is the last update of a deployment. It is zero if there has been none.
type Update struct {
	crdt.Rev
	// State is RollingOut or Failed while it is on trial, and then Worked, Undone or Replaced.
	State verdict.State
}

// IsOnTrial reports whether the update is in effect, and has not proved to work.
func (u Update) IsOnTrial() bool { return u.State == verdict.RollingOut || u.State == verdict.Failed }

// LastUpdate returns the last update of a deployment.
func LastUpdate(o *crdt.Object) (last Update) {
	for _, rev := range o.Revs() {
		switch {
		case rev.Refused != "":
		case sets(rev, update.FieldTrial) && rev.IsRev && len(rev.Parents) > 0: // the first revision may be another deployment's export
			last = Update{Rev: rev, State: verdict.RollingOut}
		case !last.IsOnTrial():
		case sets(rev, update.FieldFailure) && rev.IsRev:
			last.State = verdict.Undone
		case sets(rev, update.FieldFailure):
			last.State = verdict.Failed
		}
	}

	now := api.Fields(o.Values())
	inEffect := func(op crdt.Op) bool { return api.Below(op.Path, update.Images) && now[op.Path] == op.Value }
	switch {
	case !last.IsOnTrial():
	case o.Deleted() || !slices.ContainsFunc(last.Ops, inEffect):
		last.State = verdict.Replaced
	case !now.Has(update.FieldTrial):
		last.State = verdict.Worked
	}
	return last
}

func sets(rev crdt.Rev, path string) bool {
	return slices.ContainsFunc(rev.Ops, func(op crdt.Op) bool { return op.Kind == crdt.OpSet && op.Path == path })
}

// updatesOnTrial returns the parts whose deployments are on trial with them.
func (r Revision) updatesOnTrial() []Part {
	return slices.DeleteFunc(slices.Clone(r.Parts), func(p Part) bool {
		last := LastUpdate(p.History)
		return !last.IsOnTrial() || last.Change != p.Change
	})
}
