package forks

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/feature/projects/forks/confine"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// Author names the expiry in histories. No user can have such a name.
const Author = "loop-fork"

// Expiry deletes the forks whose time is over, while its machine is the first reachable voter. It leaves one to a person if an
// ordinary project shares its name.
type Expiry struct {
	Read   sources.Read
	Writer Writer
	Log    *slog.Logger
}

// Run runs rounds until the context ends. While no fork has an end, it waits for the core's next turn.
func (e Expiry) Run(ctx context.Context, turned func() <-chan struct{}) error {
	const pause = 5 * time.Second
	for syncs.After(ctx, pause) {
		next := turned()
		if !e.round(ctx) && !syncs.Await(ctx, next) {
			break
		}
	}
	return nil
}

// round deletes the forks that are due, and reports whether any has an end. A deletion that fails is retried.
func (e Expiry) round(ctx context.Context) (waits bool) {
	var due []Change
	_ = e.Read(ctx, func(c *peer.Core) *api.Error { // it fails only when the peer stops
		for _, o := range c.Objects(fork.Key("").Kind) {
			f, isFork := fork.Of(c.Cluster(nil), o.Key.Name)
			if !isFork || f.Lifetime == 0 {
				continue
			}

			waits = true
			if c.Cluster(nil).Now().After(f.Ends) && c.Synced() && projects.Leads(c) && !confine.IsShared(c, f.Name) {
				due = append(due, deletion(c, f))
			}
		}
		return nil
	})

	for _, change := range due {
		if _, err := e.Writer.commitAgreed(ctx, change); err != nil && ctx.Err() == nil {
			e.Log.Warn("can't delete a fork whose time is over", "fork", change.Fork, "error", err)
		}
	}
	return waits
}

// deletion returns the change that deletes a fork with its data. It fails if the fork has been extended or lifted meanwhile, or has
// other objects.
func deletion(c *peer.Core, f fork.Fork) Change {
	change := Change{Fork: f.Name, Author: Author, Message: "the fork's time is over"}
	keys := keysOf(c, f.Name)
	for _, key := range append(slices.Clone(keys), fork.Key(f.Name)) {
		change.Edits = append(change.Edits, peer.Edit{Kind: peer.EditDelete, Key: key})
	}

	change.Guard = func(c *peer.Core) *api.Error {
		now, _ := fork.Of(c.Cluster(nil), f.Name)
		if !now.Ends.Equal(f.Ends) || !slices.Equal(keys, keysOf(c, f.Name)) || confine.IsShared(c, f.Name) {
			return api.Errorf(api.Conflict, "it has changed meanwhile")
		}
		return nil
	}
	return change
}

// keysOf returns the keys of a project's objects.
func keysOf(c *peer.Core, name string) (keys []api.Key) {
	for _, o := range confine.Objects(c, name) {
		keys = append(keys, o.Key)
	}
	return keys
}
