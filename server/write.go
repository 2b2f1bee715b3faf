package server

import (
	"cmp"
	"context"
	"encoding/hex"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/data/rollback"
	"starling.dev/starling/internal/data/snapshots"
	"starling.dev/starling/internal/machine/sources"
	"starling.dev/starling/internal/spec/admit"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/server/internal/present"
	"starling.dev/starling/vault"
)

// Apply writes a change set.
func (s *Server) Apply(ctx context.Context, req *apiv1.ApplyRequest) (*apiv1.ApplyResponse, error) {
	edits, err := editsOf(req)
	if err != nil {
		return nil, wire.Error(err)
	}
	return s.snapshots.Apply(ctx, req, edits)
}

func editsOf(req *apiv1.ApplyRequest) ([]peer.Edit, error) {
	var edits []peer.Edit
	for _, e := range req.GetEdits() {
		edit := peer.Edit{
			Key: wire.KeyOf(e.GetKey()), Fields: api.Fields(e.GetFields()), Unset: e.GetUnset(),
			MustExist: e.GetMustExist(), MustNotExist: e.GetMustNotExist(),
		}
		switch e.GetKind() {
		case apiv1.EditKind_EDIT_KIND_PATCH:
			edit.Kind = peer.EditPatch
		case apiv1.EditKind_EDIT_KIND_DELETE:
			edit.Kind = peer.EditDelete
		case apiv1.EditKind_EDIT_KIND_SWITCH:
			mode, err := lifecycle.ParseMode(e.GetSwitchTo().GetMode())
			if err != nil {
				return nil, api.Errorf(api.SpecInvalid, "switch %s: %w", edit.Key, err)
			}
			to := e.GetSwitchTo()
			edit.Kind = peer.EditSwitch
			edit.Switch = peer.Switch{Target: to.GetTarget(), Mode: mode, Skip: to.GetSkip(), Cancel: to.GetCancel()}
		case apiv1.EditKind_EDIT_KIND_APPLY:
			edit.Fields = rollback.WithoutRestore(edit.Fields)
		default:
			return nil, api.Errorf(api.SpecInvalid, "%s: the edit has no kind", edit.Key)
		}
		if base := e.GetBaseRev(); base != "" {
			if err := parseID(base, &edit.Base); err != nil {
				return nil, err
			}
		}
		edits = append(edits, edit)
	}
	return edits, nil
}

func parseID(s string, id *crdt.ID) error {
	raw, err := hex.DecodeString(s)
	if err != nil || len(raw) != len(id) {
		return api.Errorf(api.SpecInvalid, "%q is not a change ID", s)
	}
	copy(id[:], raw)
	return nil
}

// Plan returns what a change set would do. It writes nothing.
func (s *Server) Plan(ctx context.Context, req *apiv1.ApplyRequest) (*apiv1.PlanResponse, error) {
	edits, err := editsOf(req)
	if err != nil {
		return nil, wire.Error(err)
	}
	who, fault := s.authors.Of(ctx, req.GetAuthor())
	if fault != nil {
		return nil, wire.Error(fault)
	}
	prepared, err := admit.Prepare(ctx, admit.Secrets{Vault: s.cfg.Vault, Random: vault.Random}, edits, admit.Plan)
	if err != nil {
		return nil, wire.Error(err)
	}
	out, edits := &apiv1.PlanResponse{TakesSnapshots: true}, prepared.Edits
	var plans []peer.ObjectPlan
	var wanted rollback.Plan
	err = s.read(ctx, func(c *peer.Core) (fault *api.Error) {
		if fault = s.privileges.MayWeaken(access.CallerOf(ctx), c, edits); fault != nil {
			return fault
		}
		plans, fault = c.Plan(who, edits)
		for _, p := range plans {
			out.Objects = append(out.Objects, present.Plan(c, p))
		}
		out.View, wanted = sources.View(c), snapshots.Wanted(c, req, plans)
		s.snapshots.Suggest(access.CallerOf(ctx), c, plans, wanted, out)
		return cmp.Or(fault, s.snapshots.MayMark(access.CallerOf(ctx), c, who, wanted, edits))
	})
	if err != nil {
		return nil, err
	}
	for i, p := range out.Objects {
		p.Concerns = append(p.Concerns, s.changes.DescribeMoves(ctx, plans[i].Moves)...)
	}
	warnings, _ := s.changes.Warnings(ctx, edits, func(look func(*peer.Core) bool) error { // the plan is of use without them
		return s.cfg.Driver.Query(ctx, func(c *peer.Core) { look(c) })
	})
	out.Warnings = slices.Concat(warnings, prepared.Notes, wanted.Warnings)
	out.Snapshots = s.snapshots.Estimate(ctx, wanted)
	return out, nil
}
