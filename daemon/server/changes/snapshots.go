package changes

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/feature/projects/snapshots"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
)

// chooseSnapshots returns the snapshots that a change set needs. If there are any, it also checks that the set would be accepted,
// since a new snapshot may evict an old one.
func (w Writer) chooseSnapshots(ctx context.Context, set Set) (p rollback.Plan, err error) {
	needed := set.Snapshots == AllSnapshots
	if set.Snapshots == DefaultSnapshots && slices.ContainsFunc(set.Edits, func(e peer.Edit) bool { return rollback.IsWorkload(e.Key) }) {
		err = w.Read(ctx, func(c *peer.Core) *api.Error {
			needed = rollback.AnyAlways(c) || rollback.MayGetTimed(c, set.Edits)
			return nil
		})
	}
	if err != nil || !needed {
		return p, err
	}

	author, err := w.authorize(ctx, set, set.Edits)
	if err != nil {
		return p, err
	}
	prepared, err := w.prepare(ctx, set.Edits, admit.Plan, false)
	if err != nil {
		return p, rpc.Error(err)
	}

	caller := auth.CallerOf(ctx)
	err = w.Read(ctx, func(c *peer.Core) *api.Error {
		plans, fault := c.Plan(author, prepared.Edits)
		p = w.snapshotsFor(caller, c, set.Snapshots, plans)
		if fault != nil || len(p.Takes) == 0 {
			return fault
		}
		return cmp.Or(w.Privileges.MayWeaken(caller, c, prepared.Edits), w.mayMark(caller, c, author, p, prepared.Edits),
			set.checkLosses(c, author, prepared.Edits))
	})
	return p, err
}

// snapshotsFor returns the selected snapshots for a change set with these plans, without the timed ones that the caller may not record.
func (w Writer) snapshotsFor(caller auth.Caller, c *peer.Core, s Snapshots, plans []peer.ObjectPlan) rollback.Plan {
	if s == NoSnapshots {
		return rollback.Plan{}
	}
	return snapshots.Plan(c, plans, s == AllSnapshots).WithoutTimed(func(key api.Key) bool {
		marks := rollback.Plan{Takes: []rollback.Take{{Volume: key}}}.Marks()
		return w.Privileges.MayWrite(caller, c, marks) != nil
	})
}

// mayMark fails unless the caller may record the snapshots of a plan beside some edits, and all peers understand that.
func (w Writer) mayMark(caller auth.Caller, c *peer.Core, author string, p rollback.Plan, edits []peer.Edit) *api.Error {
	if len(p.Takes) == 0 {
		return nil
	}
	if fault := w.Privileges.MayWrite(caller, c, p.Marks()); fault != nil {
		return api.Errorf(api.Forbidden, "can't take the snapshots: %s\nTo go on without them, apply or deploy with --snapshot=false", fault)
	}
	_, fault := c.Plan(author, append(p.Marks(), edits...))
	return fault
}

// reportSnapshots adds the snapshots to an answer, and hides the edits that record them.
func reportSnapshots(out *apiv1.ApplyResponse, p rollback.Plan, taken []*apiv1.VolumeSnapshot) {
	out.Snapshots, out.Warnings = taken, append(out.Warnings, p.Warnings...)
	for _, o := range out.GetOutcomes() {
		o.Result = p.Result(rpc.KeyOf(o.GetKey()), o.GetResult())
	}
	out.Outcomes = slices.DeleteFunc(out.Outcomes, func(o *apiv1.Outcome) bool { return o.GetResult() == "" })
}

// suggest adds a hint to the plan of each workload that gets a new image, if that may change data without a snapshot.
// A caller who may not take all of these snapshots gets no hint.
func (w Writer) suggest(caller auth.Caller, c *peer.Core, plans []peer.ObjectPlan, taken rollback.Plan, out *apiv1.PlanResponse) {
	for i, p := range plans {
		var names []string
		var wanted rollback.Plan
		for _, v := range taken.AtRisk(c, p) {
			names = append(names, v.Key.String())
			wanted.Takes = append(wanted.Takes, rollback.Take{Volume: v.Key})
		}
		if len(names) > 0 && w.Privileges.MayWrite(caller, c, wanted.Marks()) == nil {
			hint := fmt.Sprintf("the new image may change the data in %s; with --snapshot, `peer rollback --with-data` can undo that",
				finding.List(names))
			out.Objects[i].Concerns = append(out.Objects[i].Concerns, hint)
		}
	}
}
