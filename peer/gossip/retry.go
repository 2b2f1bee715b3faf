package gossip

import (
	"context"
	"crypto/tls"
	"time"

	"golang.org/x/sync/errgroup"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer/identity"
)

// retryDirect dials the machines that are reached by other ways, until ctx ends. It sleeps while there are none.
func (p *Paths) retryDirect(ctx context.Context) {
	timing := p.t.cfg.Timing
	var due <-chan time.Time
	for {
		select {
		case <-p.retry:
		case <-due:
		case <-ctx.Done():
			return
		}

		ids := p.routes.indirect()
		due = nil
		if len(ids) == 0 {
			continue
		}

		var round errgroup.Group
		round.SetLimit(maxReaching)
		for _, id := range ids {
			round.Go(func() error { p.tryDirect(ctx, id); return nil })
		}
		_ = round.Wait()
		due = time.After(jitter(2 * timing.RedialMax))
		syncs.After(ctx, timing.RedialMax/10) // bounds the cost of many signals
	}
}

// tryDirect dials one machine directly. If that works, it replaces a carried connection for frames.
func (p *Paths) tryDirect(ctx context.Context, id crdt.MachineID) {
	frames := p.t.connOf(id)
	if frames == nil && time.Since(p.routes.to(id).detoured) > p.t.cfg.Timing.Idle { // it is gone, or not needed
		p.routes.update(id, (*route).forgetDetours)
		p.changed(id)
		return
	}

	ctx, cancel := context.WithTimeout(ctx, p.t.cfg.Timing.Dial)
	defer cancel()
	d := &dial{t: p.t, id: id, proto: identity.ALPNGossip}
	if frames != nil && !frames.carrier.IsZero() {
		d.proto = identity.ALPNFrames
	}
	if d.allowed() != nil {
		return
	}

	c, err := d.direct(ctx)
	switch {
	case err != nil:
		before := p.routes.update(id, func(r *route) { r.undialable = r.indirect })
		if before.indirect && !before.undialable {
			p.changed(id)
		}
	case d.proto == identity.ALPNFrames:
		if err := p.replace(ctx, frames, c.(*tls.Conn)); err != nil {
			p.t.cfg.Log.Debug("replace a carried connection", "id", id.String(), "err", err)
		}
	default:
		c.Close()
	}
}

// replace puts a direct connection in the place of a carried one, and owns it.
func (p *Paths) replace(ctx context.Context, carried *conn, direct *tls.Conn) error {
	if err := p.t.adopt(ctx, carried.peer, direct); err != nil {
		return err
	}

	p.routes.update(carried.peer, (*route).forgetDetours)
	return nil
}
