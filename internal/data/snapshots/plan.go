package snapshots

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/data/rollback"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/spec/admit"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
	"starling.dev/starling/vault"
)

// Wanted returns the snapshots that a request with some plans needs.
func Wanted(c *peer.Core, req *apiv1.ApplyRequest, plans []peer.ObjectPlan) rollback.Plan {
	if req.GetNoSnapshot() {
		return rollback.Plan{}
	}
	return rollback.NewPlan(c, plans, req.GetSnapshot())
}

// Suggest adds a hint to the plan of each workload that gets a new image, if that may change data without a snapshot.
// A caller who may not take all of these snapshots gets no hint.
func (t Taker) Suggest(caller access.Caller, c *peer.Core, plans []peer.ObjectPlan, taken rollback.Plan, out *apiv1.PlanResponse) {
	for i, p := range plans {
		var names []string
		var wanted rollback.Plan
		for _, key := range taken.AtRisk(c, p) {
			names = append(names, key.String())
			wanted.Takes = append(wanted.Takes, rollback.Take{Volume: key})
		}
		if len(names) > 0 && t.Privileges.MayWrite(caller, c, wanted.Marks()) == nil {
			hint := fmt.Sprintf("the new image may change the data in %s; with --snapshot, `peer rollback --with-data` can undo that",
				finding.List(names))
			out.Objects[i].Concerns = append(out.Objects[i].Concerns, hint)
		}
	}
}

// plan returns the snapshots that edits need. If there are any, it also checks that the edits would be accepted.
func (t Taker) plan(ctx context.Context, req *apiv1.ApplyRequest, edits []peer.Edit) (p rollback.Plan, err error) {
	if req.GetSnapshot() && req.GetNoSnapshot() {
		return p, wire.Error(api.Errorf(api.Invalid, "the request asks for snapshots and for none"))
	}
	needed := req.GetSnapshot()
	if !needed && !req.GetNoSnapshot() && slices.ContainsFunc(edits, func(e peer.Edit) bool { return rollback.IsWorkload(e.Key) }) {
		err = t.Read(ctx, func(c *peer.Core) *api.Error {
			needed = rollback.AnyAlways(c)
			return nil
		})
	}
	if err != nil || !needed {
		return p, err
	}

	caller := access.CallerOf(ctx)
	who, fault := t.Authors.Of(ctx, req.GetAuthor())
	if fault = cmp.Or(fault, caller.MayEdit(edits)); fault != nil {
		return p, wire.Error(fault)
	}
	prepared, err := admit.Prepare(ctx, admit.Secrets{Vault: t.Vault, Random: vault.Random}, edits, admit.Plan)
	if err != nil {
		return p, wire.Error(err)
	}
	err = t.Read(ctx, func(c *peer.Core) *api.Error {
		plans, fault := c.Plan(who, prepared.Edits)
		if p = Wanted(c, req, plans); fault != nil || len(p.Takes) == 0 {
			return fault
		}
		return cmp.Or(t.Privileges.MayWeaken(caller, c, prepared.Edits), t.MayMark(caller, c, who, p, prepared.Edits))
	})
	return p, err
}

// MayMark fails unless the caller may record the snapshots of a plan beside some edits, and all peers understand that.
func (t Taker) MayMark(caller access.Caller, c *peer.Core, author string, p rollback.Plan, edits []peer.Edit) *api.Error {
	if len(p.Takes) == 0 {
		return nil
	}
	if fault := t.Privileges.MayWrite(caller, c, p.Marks()); fault != nil {
		return api.Errorf(api.Forbidden, "can't take the snapshots: %s\nTo go on without them, apply or deploy with --snapshot=false", fault)
	}
	_, fault := c.Plan(author, append(p.Marks(), edits...))
	return fault
}
