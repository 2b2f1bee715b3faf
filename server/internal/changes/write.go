package changes

import (
	"cmp"
	"context"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/auth/trail"
	"starling.dev/starling/internal/machine/sources"
	"starling.dev/starling/internal/spec/admit"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/server/internal/present"
	"starling.dev/starling/server/internal/secrets"
	"starling.dev/starling/vault"
)

// Core accepts or refuses changes.
type Core interface {
	Write(context.Context, peer.Write) (peer.Answer, error)
}

// Writer writes change sets.
type Writer struct {
	Core       Core
	Vault      *vault.Follower
	Authors    access.Authors
	Privileges *access.Privileges
	Trail      *trail.Trail
	Secrets    secrets.Checker
	// Volumes lists the data of all reachable machines.
	Volumes func(context.Context, *apiv1.VolumesRequest) (*apiv1.VolumesResponse, error)
	// Warn returns the surprises in an edit that only the parts of a machine can tell. It may be nil.
	Warn func(lifecycle.Edited) []string
}

// Write completes, seals and writes edits.
func (w Writer) Write(ctx context.Context, by, message string, edits []peer.Edit, mode admit.Mode) (*apiv1.ApplyResponse, error) {
	caller := access.CallerOf(ctx)
	who, fault := w.Authors.Of(ctx, by)
	if fault = cmp.Or(fault, caller.MayEdit(edits)); fault != nil {
		return nil, wire.Error(fault)
	}
	if admit.Seals(edits) {
		w.Vault.Writing.Lock()
		defer w.Vault.Writing.Unlock()
		ctx = context.WithoutCancel(ctx) // the change must not be written after the unlock
	}
	p, err := admit.Prepare(ctx, admit.Secrets{Vault: w.Vault, Random: vault.Random}, edits, mode)
	if err == nil && len(p.Items) > 0 {
		err = w.Vault.Put(p.Items...)
	}
	if err != nil {
		return nil, wire.Error(err)
	}
	var a peer.Answer
	var origin string
	if len(p.Edits) > 0 {
		origin = w.Trail.Origin(ctx)
	}
	warnings, err := w.Warnings(ctx, p.Edits, func(look func(*peer.Core) bool) (err error) {
		var refusal *api.Error
		permitted := func(c *peer.Core) bool { // in the write's own turn, so that no other write comes between
			refusal = w.Privileges.MayWeaken(caller, c, p.Edits)
			return refusal == nil && look(c)
		}
		a, err = w.Core.Write(ctx, peer.Write{Author: who, Message: message, Edits: p.Edits, Audit: origin, Look: permitted})
		if err == nil && refusal != nil {
			a.Err = refusal
		}
		return err
	})
	if err != nil {
		return nil, wire.Error(err)
	}
	if a.Err != nil {
		w.discard(ctx, p.Items)
		return nil, wire.Error(a.Err)
	}
	warnings = append(warnings, p.Notes...)
	out := &apiv1.ApplyResponse{ChangeSet: a.Set, HeldBy: a.HeldBy, Alone: a.Alone, View: sources.ViewTo(a.View), Warnings: warnings}
	for _, o := range a.Objects {
		out.Outcomes = append(out.Outcomes, present.Outcome(o))
		out.Warnings = append(out.Warnings, o.Warnings...)
	}
	w.Secrets.Confirm(ctx, out)
	return out, nil
}

// discard erases the items of a change that failed, unless the log has it after all.
func (w Writer) discard(ctx context.Context, items []vault.Item) {
	for _, i := range items {
		if refs, err := w.Vault.Refs(ctx, i.Secret); err == nil && !slices.Contains(refs.Kept, i.Ref()) {
			_ = w.Vault.Erase(i.Secret, i.Ref()) // the caller reports the first error
		}
	}
}
