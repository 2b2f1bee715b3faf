package mesh

import (
	"context"
	"errors"
	"net"
	"sync"
	"syscall"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/gossip"
	"starling.dev/starling/internal/base/wake"
	"starling.dev/starling/internal/spec/grace"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/turn"
)

// Lost handles a member that has stopped answering probes. It tells the neighbours, unless they all watch it themselves.
// It does not block.
func (g *Mesh) Lost(id crdt.MachineID) {
	if len(g.Membership.Members()) > turn.MaxLinks {
		gossip.SpreadLoss(g.Transport, id)
	}
	select {
	case g.lost <- id:
	default: // gossip finds it silent
	}
}

// GiveUpEarly finds a lost machine silent before gossip does, if it has an object with a short grace, and its kernel does not answer
// either. A peer that stalls or restarts keeps the usual time.
func (g *Mesh) GiveUpEarly(ctx context.Context) error {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	for {
		select {
		case <-ctx.Done():
			return nil
		case id := <-g.lost:
			tasks.Go(func() { g.giveUp(ctx, id) })
		}
	}
}

func (g *Mesh) giveUp(ctx context.Context, id crdt.MachineID) {
	if link := g.Paths().Link(id); link.Undialable || !link.Carrier.IsZero() { // its way may need longer to heal, and knocks don't arrive
		return
	}
	hasShortGrace := false
	err := g.cfg.Core.Query(ctx, func(c *peer.Core) { hasShortGrace = c.HasShortGrace(c.NameOf(id)) })
	if err != nil || !hasShortGrace {
		return
	}

	heard := g.Transport.Heard(id)
	if kernelAnswers(ctx, g.lookUp(id), grace.Knocking) || g.Transport.Heard(id) != heard || ctx.Err() != nil {
		return
	}
	gossip.GiveUp(g.Membership, id)

	ctx, cancel := context.WithTimeout(ctx, gossip.DefaultStreamTiming().DeadAfter)
	defer cancel()
	_, err = g.Transport.Ping(ctx, id)
	g.Membership.Connected(id, err == nil)
}

// knocks is the number of connections that a kernel must ignore. One may fall to ordinary loss.
const knocks = 5

// kernelAnswers reports whether a connection to one of some addresses is accepted or refused within a time.
func kernelAnswers(ctx context.Context, addrs []string, patience time.Duration) bool {
	errAnswered := errors.New("answered")
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	ctx, answer := context.WithCancelCause(ctx)
	defer answer(nil)

	knock := func(addr string) {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		if err == nil {
			conn.Close()
		}
		if err == nil || errors.Is(err, syscall.ECONNREFUSED) {
			answer(errAnswered)
		}
	}
	var dials sync.WaitGroup
	defer dials.Wait()
	for again := true; again; again = wake.After(ctx, patience/knocks) {
		for _, addr := range addrs {
			dials.Go(func() { knock(addr) })
		}
	}
	return errors.Is(context.Cause(ctx), errAnswered)
}
