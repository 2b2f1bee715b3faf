package changes

import (
	"cmp"
	"context"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/server/present"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/feature/projects/snapshots"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
	"starling.dev/starling/peer/sources"
)

// Plan returns what a change set would do. It writes nothing.
func (w Writer) Plan(ctx context.Context, set Set) (*apiv1.PlanResponse, error) {
	who, fault := w.Authors.Of(ctx, set.Author)
	if fault != nil {
		return nil, rpc.Error(fault)
	}
	set, notes, err := w.settleRemovals(ctx, set)
	if err != nil {
		return nil, err
	}
	set, confined, err := w.confine(ctx, set)
	if err != nil {
		return nil, err
	}
	prepared, err := w.prepare(ctx, set.Edits, admit.Plan, false)
	if err != nil {
		return nil, rpc.Error(err)
	}
	out, edits := &apiv1.PlanResponse{TakesSnapshots: true}, prepared.Edits
	var plans []peer.ObjectPlan
	var wanted rollback.Plan
	err = w.Read(ctx, func(c *peer.Core) (fault *api.Error) {
		if fault = cmp.Or(w.Privileges.MayWeaken(auth.CallerOf(ctx), c, edits), set.checkPasswords(c, edits)); fault != nil {
			return fault
		}
		plans, fault = c.Plan(who, edits)
		notes = append(notes, set.destruction().Losses(c, edits)...)
		for _, p := range plans {
			out.Objects = append(out.Objects, present.Plan(c, p))
		}
		out.View, wanted = sources.View(c), w.snapshotsFor(auth.CallerOf(ctx), c, set.Snapshots, plans)
		return cmp.Or(fault, w.mayMark(auth.CallerOf(ctx), c, who, wanted, edits))
	})
	if err != nil {
		return nil, err
	}
	out.Snapshots = w.Snapshots.Estimate(ctx, wanted)
	err = w.Read(ctx, func(c *peer.Core) *api.Error {
		w.suggest(auth.CallerOf(ctx), c, plans, wanted.WithoutTimed(snapshots.Lacks(out.Snapshots)), out)
		return nil
	})
	if err != nil {
		return nil, err
	}
	for i, p := range out.Objects {
		p.Concerns = append(p.Concerns, w.DescribeMoves(ctx, plans[i].Moves)...)
	}
	warnings, _ := w.Warnings(ctx, edits, func(look func(*peer.Core) bool) error { // the plan is of use without them
		return w.Read(ctx, func(c *peer.Core) *api.Error {
			look(c)
			return nil
		})
	})
	out.Warnings = slices.Concat(notes, confined.Notes, warnings, prepared.Notes, wanted.Warnings)
	return out, nil
}
