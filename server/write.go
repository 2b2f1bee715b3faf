package server

import (
	"cmp"
	"context"
	"encoding/hex"
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/data/rollback"
	"starling.dev/starling/internal/machine/sources"
	"starling.dev/starling/internal/spec/admit"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/vault"
)

// Apply writes a change set.
func (s *Server) Apply(ctx context.Context, req *apiv1.ApplyRequest) (*apiv1.ApplyResponse, error) {
	edits, err := editsOf(req)
	if err != nil {
		return nil, wire.Error(err)
	}
	return snapshotter{s}.write(ctx, req, edits)
}

// write completes, seals and writes edits.
func (s *Server) write(ctx context.Context, by, message string, edits []peer.Edit, mode admit.Mode) (*apiv1.ApplyResponse, error) {
	caller := access.CallerOf(ctx)
	who, fault := s.authors.Of(ctx, by)
	if fault = cmp.Or(fault, caller.MayEdit(edits)); fault != nil {
		return nil, wire.Error(fault)
	}
	if admit.Seals(edits) {
		s.cfg.Vault.Writing.Lock()
		defer s.cfg.Vault.Writing.Unlock()
		ctx = context.WithoutCancel(ctx) // the change must not be written after the unlock
	}
	p, err := admit.Prepare(ctx, admit.Secrets{Vault: s.cfg.Vault, Random: vault.Random}, edits, mode)
	if err == nil && len(p.Items) > 0 {
		err = s.cfg.Vault.Put(p.Items...)
	}
	if err != nil {
		return nil, wire.Error(err)
	}
	var a peer.Answer
	var origin string
	if len(p.Edits) > 0 {
		origin = s.trail.Origin(ctx)
	}
	warnings, err := s.warnings(ctx, p.Edits, func(look func(*peer.Core) bool) (err error) {
		var refusal *api.Error
		permitted := func(c *peer.Core) bool { // in the write's own turn, so that no other write comes between
			refusal = s.privileges.MayWeaken(caller, c, p.Edits)
			return refusal == nil && look(c)
		}
		a, err = s.cfg.Driver.Write(ctx, peer.Write{Author: who, Message: message, Edits: p.Edits, Audit: origin, Look: permitted})
		if err == nil && refusal != nil {
			a.Err = refusal
		}
		return err
	})
	if err != nil {
		return nil, wire.Error(err)
	}
	if a.Err != nil {
		s.discard(ctx, p.Items)
		return nil, wire.Error(a.Err)
	}
	warnings = append(warnings, p.Notes...)
	out := &apiv1.ApplyResponse{ChangeSet: a.Set, HeldBy: a.HeldBy, Alone: a.Alone, View: sources.ViewTo(a.View), Warnings: warnings}
	for _, o := range a.Objects {
		out.Outcomes = append(out.Outcomes, outcomeTo(o))
		out.Warnings = append(out.Warnings, o.Warnings...)
	}
	s.confirm(ctx, out)
	return out, nil
}

func outcomeTo(o peer.Outcome) *apiv1.Outcome {
	out := &apiv1.Outcome{Key: wire.KeyTo(o.Key), Id: o.ID, Result: o.Result, Rev: o.Shown}
	if !o.Change.IsZero() {
		out.Change = hex.EncodeToString(o.Change[:])
	}
	return out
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
	var snapshots rollback.Plan
	err = s.read(ctx, func(c *peer.Core) (fault *api.Error) {
		if fault = s.privileges.MayWeaken(access.CallerOf(ctx), c, edits); fault != nil {
			return fault
		}
		plans, fault = c.Plan(who, edits)
		for _, p := range plans {
			out.Objects = append(out.Objects, planTo(c, p))
		}
		out.View, snapshots = sources.View(c), planSnapshots(c, req, plans)
		snapshotter{s}.suggest(access.CallerOf(ctx), c, plans, snapshots, out)
		return cmp.Or(fault, snapshotter{s}.mayMark(access.CallerOf(ctx), c, who, snapshots, edits))
	})
	if err != nil {
		return nil, err
	}
	for i, p := range out.Objects {
		p.Concerns = append(p.Concerns, s.describeMoves(ctx, plans[i].Moves)...)
	}
	warnings, _ := s.warnings(ctx, edits, func(look func(*peer.Core) bool) error { // the plan is of use without them
		return s.cfg.Driver.Query(ctx, func(c *peer.Core) { look(c) })
	})
	out.Warnings = slices.Concat(warnings, prepared.Notes, snapshots.Warnings)
	out.Snapshots = snapshotter{s}.estimate(ctx, snapshots)
	return out, nil
}

func planTo(c *peer.Core, p peer.ObjectPlan) *apiv1.ObjectPlan {
	out := &apiv1.ObjectPlan{Key: wire.KeyTo(p.Outcome.Key), Result: p.Outcome.Result, FromMachine: p.From, ToMachine: p.To}
	for _, d := range p.Diff {
		out.Diff = append(out.Diff, &apiv1.FieldDiff{Path: d.Path, Old: d.Old, New: d.New})
	}
	for _, st := range p.Steps {
		out.Steps = append(out.Steps, &apiv1.PlanStep{
			Step: st.Step, Loop: st.Loop, Action: st.Action, Machine: st.Machine, Because: st.Because, Blocked: st.Blocked,
		})
	}
	if seen, ok := c.See(p.Outcome.Key); ok {
		out.Address = seen.Object.Status().String("status.address")
	}
	out.Gap, out.Concerns = gapOf(p, c.Catalog().Table(p.Outcome.Key.Kind)), p.Concerns
	return out
}

// gapOf says what the edit means for the users of a pod.
func gapOf(p peer.ObjectPlan, kind api.Table) string {
	actions := map[string]string{}
	for _, s := range p.Steps {
		if actions[s.Step] == "" || s.Action == "undo" {
			actions[s.Step] = s.Action
		}
		if s.Blocked != "" {
			return "it would wait: " + s.Blocked
		}
	}
	switch {
	case !kind.HasContainers || p.Outcome.Result == "unchanged":
		return ""
	case p.Outcome.Result == "deleted":
		return "it is stopped"
	case p.Outcome.Result == "created":
		return "it starts on " + p.To
	case p.From != p.To:
		return "it moves from " + p.From + " to " + p.To + ": it stops on the old machine before it starts on the new one, and keeps its address"
	case actions["container"] == "rerun":
		return "the changed containers restart in place; each new one is created before the old one stops"
	case strings.Contains(actions["container"], "undo"):
		return "its containers are stopped"
	}
	return "running containers are not affected"
}
