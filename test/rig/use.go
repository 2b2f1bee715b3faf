package rig

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/gossip"
)

// Name returns the name of the n-th object that [Rig.Fill] writes.
func Name(n int) string { return fmt.Sprintf("allow-%06d", n) }

// Fill writes a number of simple objects, which cause hardly any steps.
func (r *Rig) Fill(ctx context.Context, objects int) error {
	edits := make([]peer.Edit, 0, objects)
	for i := range objects {
		edits = append(edits, peer.Edit{
			Kind: peer.EditApply, Key: api.Key{Kind: "Allow", Namespace: "default", Name: Name(i)},
			Fields: api.Fields{"spec.to.labels.app": `"web"`},
		})
	}
	a, err := r.Driver.Write(ctx, peer.Write{Author: "user:alice", Edits: edits})
	if err := errors.Join(err, orNil(a.Err)); err != nil {
		return fmt.Errorf("write %d objects: %w", objects, err)
	}
	return nil
}

// Stored returns the size of the log in the store, in bytes: for each batch its encoding, its key and a checksum.
func (r *Rig) Stored() (bytes int, err error) {
	heads, err := r.Heads(context.Background())
	if err != nil {
		return 0, err
	}
	const keyAndChecksum = 1 + 16 + 8 + 2 + 6
	for actor, head := range heads {
		for from := uint64(1); from <= head.Seq; {
			batches, err := r.Store.Batches(actor, from, 1<<20)
			if err != nil || len(batches) == 0 {
				return 0, errors.Join(err, errors.New("the log is not whole"))
			}
			for _, b := range batches {
				bytes += len(b.Encode()) + keyAndChecksum
				from = b.Last() + 1
			}
		}
	}
	return bytes, nil
}

// Rested waits until the log has stopped growing, and returns its size. By then, the machine has written the
// facts about itself.
func (r *Rig) Rested(ctx context.Context) (bytes int, err error) {
	const while = 500 * time.Millisecond
	for last := -1; ; last = bytes {
		if bytes, err = r.Stored(); err != nil || bytes == last {
			return bytes, err
		}
		if !syncs.After(ctx, while) {
			return 0, ctx.Err()
		}
	}
}

// Heads returns the heads of the rig's log.
func (r *Rig) Heads(ctx context.Context) (heads crdt.Heads, err error) {
	err = r.Driver.Query(ctx, func(c *peer.Core) { heads = c.Heads() })
	return heads, err
}

// Connect runs the rig's streams and keeps connections to all other machines in the book.
func (r *Rig) Connect(book map[crdt.MachineID]*gossip.Transport) {
	self := MachineID(r.name)
	t := book[self]
	ids := slices.DeleteFunc(slices.Collect(maps.Keys(book)), func(id crdt.MachineID) bool { return id == self })
	r.Go(t.Run)
	t.SetPeers(ids)
}

// unfinished returns the number of objects and actions that are still to be processed.
func unfinished(figures map[string]int64) int64 {
	return figures["actions"] + figures["unseen"] + figures["queued"]
}

// AtRest tells the rig that all other machines are alive, and waits until all objects were evaluated and all
// actions have ended.
func (r *Rig) AtRest(ctx context.Context) error {
	for n := 1; n <= r.cfg.Machines; n++ {
		r.Driver.Post(ctx, peer.Membership{Machine: MachineID(MachineName(n)), Alive: true})
	}
	for {
		pending := int64(0)
		err := r.Driver.Query(ctx, func(c *peer.Core) { pending = unfinished(c.Figures()) })
		if err != nil || pending == 0 {
			return err
		}
		if !syncs.After(ctx, 10*time.Millisecond) {
			return ctx.Err()
		}
	}
}
