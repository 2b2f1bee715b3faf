package changes

import (
	"cmp"
	"context"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/data/rollback"
	"starling.dev/starling/internal/data/snapshots"
	"starling.dev/starling/internal/machine/sources"
	"starling.dev/starling/internal/spec/admit"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
	"starling.dev/starling/server/internal/present"
	"starling.dev/starling/vault"
)

// Planner predicts the effects of a write.
type Planner struct {
	Read      sources.Read
	Writer    Writer
	Snapshots snapshots.Taker
}

// Plan returns what a change set would do. It writes nothing.
func (n Planner) Plan(ctx context.Context, req *apiv1.ApplyRequest, edits []peer.Edit) (*apiv1.PlanResponse, error) {
	who, fault := n.Writer.Authors.Of(ctx, req.GetAuthor())
	if fault != nil {
		return nil, wire.Error(fault)
	}
	prepared, err := admit.Prepare(ctx, admit.Secrets{Vault: n.Writer.Vault, Random: vault.Random}, edits, admit.Plan)
	if err != nil {
		return nil, wire.Error(err)
	}
	out, edits := &apiv1.PlanResponse{TakesSnapshots: true}, prepared.Edits
	var plans []peer.ObjectPlan
	var wanted rollback.Plan
	err = n.Read(ctx, func(c *peer.Core) (fault *api.Error) {
		if fault = n.Writer.Privileges.MayWeaken(access.CallerOf(ctx), c, edits); fault != nil {
			return fault
		}
		plans, fault = c.Plan(who, edits)
		for _, p := range plans {
			out.Objects = append(out.Objects, present.Plan(c, p))
		}
		out.View, wanted = sources.View(c), snapshots.Wanted(c, req, plans)
		n.Snapshots.Suggest(access.CallerOf(ctx), c, plans, wanted, out)
		return cmp.Or(fault, n.Snapshots.MayMark(access.CallerOf(ctx), c, who, wanted, edits))
	})
	if err != nil {
		return nil, err
	}
	for i, p := range out.Objects {
		p.Concerns = append(p.Concerns, n.Writer.DescribeMoves(ctx, plans[i].Moves)...)
	}
	warnings, _ := n.Writer.Warnings(ctx, edits, func(look func(*peer.Core) bool) error { // the plan is of use without them
		return n.Read(ctx, func(c *peer.Core) *api.Error {
			look(c)
			return nil
		})
	})
	out.Warnings = slices.Concat(warnings, prepared.Notes, wanted.Warnings)
	out.Snapshots = n.Snapshots.Estimate(ctx, wanted)
	return out, nil
}
