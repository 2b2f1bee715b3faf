package gossip

import (
	"context"
	"errors"
	"sync"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/retry"
	"starling.dev/starling/internal/syncs"
)

// patience is the number of failed attempts in a row after which a member is silent even if
// gossip reports it as alive. That takes half a minute. Gossip may be forged, or late.
const patience = 8

// maxReaching limits how many members are tried at the same time.
const maxReaching = 64

// verify decides which members are alive: those that can be reached over mutual TLS. Anyone
// with the gossip key can forge gossip, so new gossip about a member, or a lost connection,
// is only a reason to try.
func (m *Membership) verify(ctx context.Context) error {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	for syncs.Await(ctx, m.table.doubts) {
		for _, id := range m.table.takeDoubted() {
			tasks.Go(func() { m.settle(ctx, id) })
		}
	}
	return nil
}

// settle tries to reach a member until its state is clear. If the member is alive but
// gossip denies it, settle keeps trying, with a growing backoff.
func (m *Membership) settle(ctx context.Context, id crdt.MachineID) {
	backoff := retry.Backoff{First: m.cfg.Timing.Probe / 2, Max: m.cfg.Timing.RejoinMax}
	failed := 0
	for ctx.Err() == nil {
		err := m.reach(ctx, id)
		switch {
		case err == nil:
			failed = 0
		case errors.Is(err, errWithdrawn): // it has said so itself
			failed = patience
		default:
			failed++
		}
		if failed%patience == doubtsFrom && m.cfg.OnUnreachable != nil {
			m.cfg.OnUnreachable(id)
		}
		if ctx.Err() != nil || m.table.judge(id, failed) || !syncs.After(ctx, jitter(backoff.Next())) {
			return
		}
	}
}

func (m *Membership) reach(ctx context.Context, id crdt.MachineID) error {
	select {
	case m.reaching <- struct{}{}:
		defer func() { <-m.reaching }()
	case <-ctx.Done():
		return ctx.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, m.cfg.Timing.Reach)
	defer cancel()
	return m.cfg.Streams.Reach(ctx, id)
}

// Connected reports that a connection with a machine was opened or closed.
func (m *Membership) Connected(id crdt.MachineID, up bool) {
	if up {
		m.table.reached(id)
	} else {
		m.table.doubt(id)
	}
}
