package mesh

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/grace"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/gossip"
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
	link, addrs := g.Paths().Link(id), g.lookUp(id)
	if link.Undialable || !link.Carrier.IsZero() || g.Elsewhere(id) || len(addrs) == 0 {
		return // knocks don't arrive, and its way may need longer to heal
	}
	var hasShortGrace bool
	var members []peer.MemberInfo
	err := g.cfg.Core.Query(ctx, func(c *peer.Core) { hasShortGrace, members = c.HasShortGrace(c.NameOf(id)), c.Members() })
	if err != nil || !hasShortGrace || !g.isAloneDown(ctx, id, addrs, members) {
		return
	}
	gossip.GiveUp(g.Membership, id)

	ctx, cancel := context.WithTimeout(ctx, gossip.DefaultStreamTiming().DeadAfter)
	defer cancel()
	_, err = g.Transport.Ping(ctx, id)
	g.Membership.Connected(id, err == nil)
}

// isAloneDown reports whether a machine ignores all knocks, while a majority of the voters answers. An outage that has taken the
// majority must be noticed as one, or the first machines to return would get no reprieve for the others.
func (g *Mesh) isAloneDown(ctx context.Context, id crdt.MachineID, addrs []string, members []peer.MemberInfo) bool {
	knocking, cancel := context.WithTimeout(ctx, grace.Knocking)
	defer cancel()
	heard := g.Transport.Heard(id)

	var checks sync.WaitGroup
	var connects, pings bool
	checks.Go(func() { connects = kernelAnswers(knocking, addrs, grace.Knocking) })
	checks.Go(func() { pings = g.Ping(knocking, id) })
	voters := slices.DeleteFunc(members, func(m peer.MemberInfo) bool { return !m.Voter })
	answers := syncs.Map(voters, syncs.All, func(m peer.MemberInfo) bool {
		return m.ID == g.cfg.Home.ID() || (m.ID != id && m.Alive && g.Probe(knocking, m.ID) == nil)
	})
	checks.Wait()

	answering := len(slices.DeleteFunc(answers, func(ok bool) bool { return !ok }))
	return !connects && !pings && g.Transport.Heard(id) == heard && answering > len(voters)/2 && ctx.Err() == nil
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
	for again := true; again; again = syncs.After(ctx, patience/knocks) {
		for _, addr := range addrs {
			dials.Go(func() { knock(addr) })
		}
	}
	return errors.Is(context.Cause(ctx), errAnswered)
}
