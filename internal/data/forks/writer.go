package forks

import (
	"context"
	"fmt"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/base/wake"
	"starling.dev/starling/internal/spec/confine"
	"starling.dev/starling/internal/spec/fork"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
)

// Change is a change set for one fork.
type Change struct {
	Fork, Author, Message string
	Edits                 []peer.Edit
	Guard                 confine.Guard
	// Decides is the fork's end, if the change set carries it out or removes it. Both need a majority of the voters to have the same
	// Namespace. So a removal that a majority has before that time prevents the deletion, also in a partition.
	Decides time.Time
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

// write commits a change set. If it removes the fork's end, and too few voters learn of that in time, the answer has a warning.
func (w Writer) write(ctx context.Context, c Change) (*apiv1.ApplyResponse, error) {
	if c.Decides.IsZero() {
		return w.Commit(ctx, c)
	}

	namespace := []api.Key{fork.Key(c.Fork)}
	if err := w.Confirm(ctx, namespace); err != nil {
		const format = "the end of a fork is up to the voters, but %w; nothing was changed. Try again when they are reachable"
		return nil, wire.Error(api.Errorf(api.NoMajority, format, err))
	}
	out, err := w.Commit(ctx, c)
	if err != nil {
		return nil, err
	}

	if !w.spreads(ctx, namespace) || time.Until(c.Decides) < nearEnd {
		const format = "the voters have not confirmed this well before the fork's end, so %s may still be deleted with its data. " +
			"Keep nothing of value in it until `peer apps` shows it whole, and without an end, on each voter"
		out.Warnings = append(out.Warnings, fmt.Sprintf(format, c.Fork))
	}
	return out, nil
}

// spreads waits briefly until a majority of the voters has the current state of some objects, and reports whether it has.
func (w Writer) spreads(ctx context.Context, keys []api.Key) bool {
	const patience, pause = 5 * time.Second, 100 * time.Millisecond
	waiting, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for w.Confirm(ctx, keys) != nil { // a round may take longer, since it waits for a dead voter
		if !wake.After(waiting, pause) {
			return false
		}
	}
	return true
}
