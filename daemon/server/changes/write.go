package changes

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/server/present"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/projects/destruction"
	"starling.dev/starling/feature/projects/snapshots"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
	"starling.dev/starling/peer/sources"
	"starling.dev/starling/peer/vault"
)

// Core accepts or refuses changes.
type Core interface {
	Write(context.Context, peer.Write) (peer.Answer, error)
}

// Writer plans and writes change sets.
type Writer struct {
	Core       Core
	Read       sources.Read
	Vault      *vault.Follower
	Authors    auth.Authors
	Privileges *auth.Privileges
	Trail      *auth.Trail
	Secrets    SecretChecker
	Snapshots  snapshots.Taker
	// TakeTurn waits for the turn to write a whole change set of a project. end may be called twice.
	TakeTurn func(ctx context.Context, project string) (end func())
	// Volumes lists the data of all reachable machines.
	Volumes func(context.Context, *apiv1.VolumesRequest) (*apiv1.VolumesResponse, error)
	// Warn returns the surprises in an edit that only the parts of a machine can tell. It may be nil.
	Warn func(lifecycle.Edited) []string
}

// Write settles the credentials and the removals of a change set, confines it if it is for a fork, and takes it through the stages of
// write. If one fails, nothing is written, and the snapshots are discarded.
func (w Writer) Write(ctx context.Context, set Set) (*apiv1.ApplyResponse, error) {
	set, credentials, err := w.settleCredentials(ctx, set)
	if err != nil {
		return nil, err
	}
	set, kept, err := w.settleRemovals(ctx, set)
	if err != nil {
		return nil, err
	}
	out, err := w.writeConfined(ctx, set)
	if err != nil {
		return nil, err
	}

	unerased := w.eraseVolumes(ctx, out.GetOutcomes())
	out.Warnings = slices.Concat(out.Warnings, credentials, kept, unerased)
	return out, nil
}

func (w Writer) writeConfined(ctx context.Context, set Set) (*apiv1.ApplyResponse, error) {
	// A question to the core takes as long as a write. So a set that can be repeated without cost first assumes that it is for no fork.
	if set.Guard != nil || set.isCheap() {
		out, err := w.write(ctx, set)
		if !errors.Is(err, errUnconfined) {
			return out, err
		}
	}

	set, confined, err := w.confine(ctx, set)
	if err != nil {
		return nil, err
	}
	out, err := w.write(ctx, set)
	if err != nil {
		return nil, err
	}
	out.Warnings = slices.Concat(confined.Notes, out.Warnings, w.extend(ctx, set, confined.Extension))
	return out, nil
}

func (w Writer) write(ctx context.Context, set Set) (out *apiv1.ApplyResponse, err error) {
	// 1. Choose the snapshots, and take all or none. The change set records them.
	wanted, err := w.chooseSnapshots(ctx, set)
	if err != nil {
		return nil, err
	}
	taken, marks, err := w.Snapshots.Take(ctx, wanted, set.TagPrefix)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil && ctx.Err() == nil { // after the context's end, the change may have been written
			w.Snapshots.Discard(ctx, taken)
		}
	}()
	edits := wanted.Edits(marks, set.Edits)

	// 2. Check the caller's rights, wait for the project's turn, and check the precondition.
	author, err := w.authorize(ctx, set, edits)
	if err != nil {
		return nil, err
	}
	var endTurn func()
	set.Whole, endTurn = w.takeTurn(ctx, set)
	defer endTurn()
	if set.Precondition != nil {
		if err := set.Precondition(ctx); err != nil {
			return nil, err
		}
	}

	// 3. Complete the edits, and seal their secrets.
	writing := ctx
	if admit.Seals(edits) {
		w.Vault.Writing.Lock()
		defer w.Vault.Writing.Unlock()
		writing = context.WithoutCancel(ctx) // the change must not be written after the unlock
	}
	prepared, err := w.prepare(writing, edits, set.Mode, set.OnTerminal)
	if err == nil && len(prepared.Items) > 0 {
		err = w.store(writing, author, prepared)
	}
	if err != nil {
		return nil, rpc.Error(err)
	}

	// 4. Have the core check the edits, and write them to the log.
	out, err = w.commit(writing, author, set, prepared)
	endTurn()
	if err != nil {
		return nil, err
	}

	// 5. Wait for other machines to store the secrets, and complete the answer.
	w.Secrets.Confirm(writing, out)
	reportSnapshots(out, wanted, taken)
	return out, nil
}

// authorize returns the author for the history. It fails unless the caller's roles permit the edits.
func (w Writer) authorize(ctx context.Context, set Set, edits []peer.Edit) (string, error) {
	author, fault := w.Authors.Of(ctx, set.Author)
	edits = slices.DeleteFunc(slices.Clone(edits), func(e peer.Edit) bool { return slices.Contains(set.Exempt, e.Key) })
	if fault = cmp.Or(fault, auth.CallerOf(ctx).MayEdit(edits)); fault != nil {
		return "", rpc.Error(fault)
	}
	return author, nil
}

func (w Writer) prepare(ctx context.Context, edits []peer.Edit, mode admit.Mode, onTerminal bool) (admit.Prepared, error) {
	unattended := !onTerminal || auth.CallerOf(ctx).User.IsToken() // a CI job may have a terminal too

	prepared, err := admit.Prepare(ctx, admit.Secrets{Vault: w.Vault, Random: vault.Random, Unattended: unattended}, edits, mode)
	destruction.DropUnset(prepared.Edits)
	return prepared, err
}

// fewItems is the number of values of secrets that take about as long to store and to erase as a plan takes.
const fewItems = 8

// store writes the new values of secrets to the disk. Before it writes many, it asks the core whether the specs are valid.
func (w Writer) store(ctx context.Context, who string, p admit.Prepared) error {
	if len(p.Items) > fewItems {
		err := w.Read(ctx, func(c *peer.Core) *api.Error {
			if _, fault := c.Plan(who, p.Edits); fault != nil && fault.Code == api.SpecInvalid {
				return fault
			}
			return nil // the write reports the others, after those that take precedence
		})
		if err != nil {
			return err
		}
	}
	return w.Vault.Put(p.Items...)
}

// commit hands prepared edits to the core, and returns its answer with the warnings.
func (w Writer) commit(ctx context.Context, who string, set Set, p admit.Prepared) (*apiv1.ApplyResponse, error) {
	var a peer.Answer
	var origin string
	if len(p.Edits) > 0 || set.Record.Ends != "" {
		origin = w.Trail.Origin(ctx, set.Record)
	}
	warnings, err := w.Warnings(ctx, p.Edits, func(look func(*peer.Core) bool) (err error) {
		var refusal *api.Error
		permitted := func(c *peer.Core) bool { // in the write's own turn, so that no other write comes between
			refusal = cmp.Or(set.checkForks(c, p.Edits), w.Privileges.MayWeaken(auth.CallerOf(ctx), c, p.Edits))
			if refusal == nil {
				refusal = cmp.Or(set.checkPasswords(c, p.Edits), set.checkLosses(c, who, p.Edits))
			}
			return refusal == nil && look(c)
		}
		a, err = w.Core.Write(ctx, peer.Write{
			Author: who, Message: set.Message, Edits: p.Edits, Audit: origin, Whole: set.Whole, OneOff: set.OneOff, Look: permitted,
		})
		if err == nil && refusal != nil {
			a.Err = refusal
		}
		return err
	})
	if err != nil {
		return nil, rpc.Error(err)
	}
	if a.Err == errUnconfined {
		return nil, errUnconfined
	}
	if a.Err != nil {
		w.discard(ctx, p.Items)
		return nil, rpc.Error(a.Err)
	}
	warnings = append(warnings, p.Notes...)
	out := &apiv1.ApplyResponse{ChangeSet: a.Set, HeldBy: a.HeldBy, Alone: a.Alone, View: sources.ViewTo(a.View), Warnings: warnings}
	for _, o := range a.Objects {
		out.Outcomes = append(out.Outcomes, present.Outcome(o))
		out.Warnings = append(out.Warnings, o.Warnings...)
	}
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
