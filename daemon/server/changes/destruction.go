package changes

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/projects/destruction"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
)

// This file applies the rule of package destruction to every change set.

func (s Set) destruction() destruction.Request {
	return destruction.Request{Edits: s.Edits, Consent: s.Consent, Implied: s.Implied, Sources: s.Sources}
}

// settleRemovals returns a change set with the edits and the notes of [destruction.Request.Limit], [destruction.Request.FollowFiles]
// and, for a rollback, [rollback.KeepDefaults] and [rollback.KeepVisitorsOut].
func (w Writer) settleRemovals(ctx context.Context, set Set) (_ Set, notes []string, err error) {
	isRollback := slices.ContainsFunc(set.Edits, func(e peer.Edit) bool { return e.Undo })
	mayRemove := func(e peer.Edit) bool { return destruction.DeletesData(e) || admit.Sealed(e.Key) }
	if !isRollback && !slices.ContainsFunc(set.Edits, mayRemove) {
		return set, nil, nil
	}

	err = w.Read(ctx, func(c *peer.Core) (fault *api.Error) {
		var kept, removed, exempt, admitted []string
		if set.Edits, kept, fault = set.destruction().Limit(c, auth.CallerOf(ctx)); fault != nil {
			return fault
		}
		if isRollback {
			set.Edits, exempt = rollback.KeepDefaults(c, set.Edits)
			set.Edits, admitted = rollback.KeepVisitorsOut(c, set.Edits, set.Mode)
		}
		if set.Mode != admit.Exact {
			set.Edits, removed = set.destruction().FollowFiles(c)
		}
		notes = slices.Concat(kept, exempt, admitted, removed)
		return nil
	})
	return set, notes, err
}

// checkLosses fails unless the person has agreed to the losses of a change set. One that would be refused anyway gets no question.
func (s Set) checkLosses(c *peer.Core, author string, prepared []peer.Edit) *api.Error {
	question := s.Consent.Require(s.destruction().Losses(c, prepared))
	if question == nil {
		return nil
	}
	if _, fault := c.Plan(author, prepared); fault != nil {
		return fault
	}
	return question
}
