package changes

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/data/destruction"
	"starling.dev/starling/peer"
)

// This file applies the rule of package destruction to every change set.

func (s Set) destruction() destruction.Request {
	return destruction.Request{Edits: s.Edits, Consent: s.Consent, Implied: s.Implied}
}

// limitDeletions returns a change set with the edits and the notes of [destruction.Request.Limit].
func (w Writer) limitDeletions(ctx context.Context, set Set) (_ Set, notes []string, err error) {
	if !slices.ContainsFunc(set.Edits, destruction.DeletesData) {
		return set, nil, nil
	}

	err = w.Read(ctx, func(c *peer.Core) (fault *api.Error) {
		set.Edits, notes, fault = set.destruction().Limit(c, access.CallerOf(ctx))
		return fault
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
