package forks

import (
	"context"
	"fmt"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/projects/forks/confine"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/peer"
)

// Change is a change set for one fork.
type Change struct {
	Fork, Author, Message string
	Edits                 []peer.Edit
	Guard                 confine.Guard
	// OldEnd is the fork's end, if the change set moves or removes it. That needs a majority of the voters to have the same Namespace,
	// and so does the deletion. So a change that a majority has before that time prevents the deletion, also in a partition.
	OldEnd time.Time
}

// nearEnd is how long before a fork's end its deletion may have begun, on a machine whose clock is ahead.
const nearEnd = 5 * time.Minute

// Writer writes the change sets of forks.
type Writer struct {
	// Commit takes a change set as it is, and asks for no right to the fork's Namespace.
	Commit func(context.Context, Change) (*apiv1.ApplyResponse, error)
	// Confirm fails unless a majority of the voters has the current state of some objects.
	Confirm func(context.Context, []api.Key) error
}

// write commits a change set. If it changes the fork's end, and too few voters learn of that, it returns both the answer and an error.
func (w Writer) write(ctx context.Context, c Change) (*apiv1.ApplyResponse, error) {
	if c.OldEnd.IsZero() {
		return w.Commit(ctx, c)
	}
	out, err := w.commitAgreed(ctx, c)
	if err != nil {
		return nil, err
	}

	if !w.spreads(ctx, []api.Key{fork.Key(c.Fork)}) {
		const format = "the change is written, but the voters have not confirmed it, so %s may still be deleted with its data at %s. " +
			"Try again when they are reachable"
		return out, rpc.Error(api.Errorf(api.NotInForce, format, c.Fork, c.OldEnd.UTC().Format(time.RFC3339)))
	}
	if time.Until(c.OldEnd) < nearEnd {
		const format = "its earlier end was near, so %s may still be deleted with its data, by a voter whose clock is ahead; " +
			"check that `peer apps` shows it whole"
		out.Warnings = append(out.Warnings, fmt.Sprintf(format, c.Fork))
	}
	return out, nil
}

// commitAgreed commits a change set if a majority of the voters has the fork's present settings.
func (w Writer) commitAgreed(ctx context.Context, c Change) (*apiv1.ApplyResponse, error) {
	if !w.spreads(ctx, []api.Key{fork.Key(c.Fork)}) {
		return nil, rpc.Error(api.Errorf(api.NoMajority, "the end of a fork is up to the voters, but too few of them answer, or agree "+
			"on its settings; nothing was changed. Try again when they are reachable"))
	}
	return w.Commit(ctx, c)
}

// spreads waits briefly until a majority of the voters has the current state of some objects, and reports whether it has.
func (w Writer) spreads(ctx context.Context, keys []api.Key) bool {
	const patience, pause = 5 * time.Second, 100 * time.Millisecond
	waiting, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for w.Confirm(ctx, keys) != nil { // a round may take longer, since it waits for a dead voter
		if !syncs.After(waiting, pause) {
			return false
		}
	}
	return true
}
