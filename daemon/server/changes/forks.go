package changes

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	"starling.dev/starling/feature/projects/forks/confine"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
)

// errUnconfined is the core's answer to a change set that turns out to be for a fork.
var errUnconfined = api.Errorf(api.Conflict, "the change set is for a fork")

// isCheap reports whether the stages before the core's neither take snapshots nor store secrets.
func (s Set) isCheap() bool {
	hasWorkloads := slices.ContainsFunc(s.Edits, func(e peer.Edit) bool { return rollback.IsWorkload(e.Key) })
	return s.Snapshots != AllSnapshots && !hasWorkloads && !admit.Seals(s.Edits)
}

// confine returns a change set as forks may have it.
func (w Writer) confine(ctx context.Context, set Set) (_ Set, r confine.Result, err error) {
	if set.Guard != nil {
		return set, r, nil
	}
	err = w.Read(ctx, func(c *peer.Core) (fault *api.Error) {
		set.Guard = confine.Unchanged(c, set.Edits)
		r, fault = confine.Edits(c, set.Edits)
		return fault
	})
	set.Edits, set.Exempt = r.Edits, r.Exempt
	return set, r, err
}

// checkForks runs in the turn that writes the edits of a change set.
func (s Set) checkForks(c *peer.Core, edits []peer.Edit) *api.Error {
	switch {
	case s.Guard != nil:
		return s.Guard(c)
	case confine.Applies(c, edits):
		return errUnconfined
	}
	return nil
}

// extend writes the new ends of forks after a change set, and returns a warning if that fails, or can't reach the voters. They are a
// change set of their own, which no rollback undoes.
func (w Writer) extend(ctx context.Context, after Set, edits []peer.Edit) (warnings []string) {
	for _, e := range edits {
		set := Set{Author: after.Author, Message: "extend the fork", Edits: []peer.Edit{e}, Guard: after.Guard, Exempt: []api.Key{e.Key}}
		if _, err := w.write(context.WithoutCancel(ctx), set); err != nil {
			warnings = append(warnings, "the fork "+e.Key.Name+" keeps its earlier end: "+rpc.Message(err))
		} else if !w.hasMajority(ctx) {
			warnings = append(warnings, "too few voters are reachable, so the fork "+e.Key.Name+" may still be deleted at its earlier end")
		}
	}
	return warnings
}

func (w Writer) hasMajority(ctx context.Context) (has bool) {
	err := w.Read(ctx, func(c *peer.Core) *api.Error {
		able, need := c.Quorum()
		has = able >= need
		return nil
	})
	return err == nil && has
}
