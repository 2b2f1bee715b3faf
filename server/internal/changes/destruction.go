package changes

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/spec/fork"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
)

// This file has the one rule for destruction: data goes only once a person has seen a list of it and has agreed, it can be had back for
// a day, and only an admin can shorten that day. beginnings.go and discard.go add their lines to that list.

// Consent is what a person has agreed to. The zero value destroys nothing outside of forks.
type Consent struct {
	// Confirmed is the answer to an error with the code Unconfirmed.
	Confirmed bool
	// Now erases the data without its day.
	Now bool
}

// mayErase fails if the consent shortens the day of an object's data, and the caller may not do so.
func (c Consent) mayErase(caller access.Caller, key api.Key) *api.Error {
	if !c.Now {
		return nil
	}
	return caller.May(access.NeedFor(access.Erase, key))
}

// require fails unless there are no losses, or the person has agreed to them.
func (c Consent) require(losses []string) *api.Error {
	if c.Confirmed || len(losses) == 0 {
		return nil
	}
	return api.Errorf(api.Unconfirmed, "this needs your confirmation; nothing was changed\n%s", strings.Join(losses, "\n"))
}

// describe words the end of some data. wayBack is the command that brings it back.
func (c Consent) describe(what, wayBack string) string {
	if c.Now {
		return what + " will be erased for good"
	}
	return fmt.Sprintf("%s will be deleted; for 24 hours, `%s` brings it back", what, wayBack)
}

func deletesData(e peer.Edit) bool { return e.Deletes() && peer.HoldsData(e.Key) }

// limitDeletions returns a change set without the deletions that nobody has named, and with the erasures that its consent asks for.
// The notes name what stays.
func (w Writer) limitDeletions(ctx context.Context, set Set) (_ Set, notes []string, err error) {
	if !slices.ContainsFunc(set.Edits, deletesData) {
		return set, nil, nil
	}

	var edits []peer.Edit
	err = w.Read(ctx, func(c *peer.Core) *api.Error {
		for _, e := range set.Edits {
			switch {
			case !deletesData(e):
			case slices.Contains(set.Implied, e.Key) && !fork.Is(c.Cluster(nil), e.Key.Namespace) && opensBackups(c, e.Key):
				notes = append(notes, fmt.Sprintf("%s stays, since backups can't be read without it; `peer delete %[1]s` deletes it", e.Key))
				continue
			case set.Consent.Now:
				if fault := set.Consent.mayErase(access.CallerOf(ctx), e.Key); fault != nil {
					return fault
				}
				e = peer.Erase(e.Key)
			}
			edits = append(edits, e)
		}
		return nil
	})
	set.Edits = edits
	return set, notes, err
}

// opensBackups reports whether a secret is or was that of a volume's backups. They outlive the volume and its settings.
func opensBackups(c *peer.Core, key api.Key) bool {
	for _, other := range c.Keys() {
		if !volume.Is(other) || other.Namespace != key.Namespace {
			continue
		}
		for _, o := range c.Incarnations(other) {
			for _, version := range o.Versions() {
				if volume.Backup(other, version.Spec()).Secret == key {
					return true
				}
			}
		}
	}
	return false
}

// losses returns a line for each object whose data a person would miss after a change set. prepared has its completed edits.
func (s Set) losses(c *peer.Core, prepared []peer.Edit) (list []string) {
	for _, e := range prepared {
		if fork.Is(c.Cluster(nil), e.Key.Namespace) {
			continue
		}
		if deletesData(e) {
			list = append(list, s.Consent.describe(e.Key.String(), "peer rollback "+e.Key.String()))
		}
		list = append(list, s.beginnings(c, e)...)
	}

	slices.Sort(list)
	return slices.Compact(list)
}

// checkLosses fails unless the person has agreed to the losses of a change set. Nobody is asked about one that would be refused anyway.
func (s Set) checkLosses(c *peer.Core, author string, prepared []peer.Edit) *api.Error {
	question := s.Consent.require(s.losses(c, prepared))
	if question == nil {
		return nil
	}
	if _, fault := c.Plan(author, prepared); fault != nil {
		return fault
	}
	return question
}
