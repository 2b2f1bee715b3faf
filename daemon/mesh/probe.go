package mesh

import (
	"context"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/peer/gossip"
)

const (
	// A ping over the connection has twice the round trip to itself, within these bounds. A member can't gain much by answering late.
	leastHeadStart, mostHeadStart = 250 * time.Millisecond, time.Second
	// farRoundTrip is the round trip beyond which a new connection takes longer than leastHeadStart.
	farRoundTrip = 50 * time.Millisecond
	// farConnect is how long a new connection to a far machine may take, as through a carrier.
	farConnect = 3 * time.Second
)

// Ping implements [server.Config.Ping].
func (g *Mesh) Ping(ctx context.Context, id crdt.MachineID) bool {
	for _, m := range g.Membership.Members() {
		if m.ID == id {
			to := gossip.PingAddr(g.Membership, m, g.Paths().Link(id).Addr)
			return to.IsValid() && linux.Ping(ctx, to)
		}
	}
	return false
}

// Probe checks whether a member's peer answers.
func (g *Mesh) Probe(ctx context.Context, id crdt.MachineID) error {
	trip, _ := g.Membership.RoundTrip(g.cfg.Home.ID(), id)
	p := prober{
		roundTrip: trip.Time,
		packet:    func(ctx context.Context) error { return g.Membership.Probe(ctx, id) },
		ping: func(ctx context.Context) error {
			_, err := g.Transport.Ping(ctx, id)
			return err
		},
	}
	if g.Transport.Wanted(id) {
		return p.neighbour(ctx)
	}
	return p.stranger(ctx)
}

// prober has the two ways to probe one member.
type prober struct {
	// roundTrip is zero if it is unknown.
	roundTrip time.Duration
	// packet sends a packet of membership, and has a timeout of its own. ping uses the connection, and opens it if necessary.
	packet, ping func(context.Context) error
}

func (p prober) headStart() time.Duration {
	return min(max(2*p.roundTrip, leastHeadStart), mostHeadStart)
}

// neighbour uses the connection, so that the member also learns that this peer is alive, and no keep-alive is needed.
// The connection may be congested or new, so it then also sends a packet.
func (p prober) neighbour(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	sent := make(chan error, 1) // capacity 1: nothing may receive the result
	defer time.AfterFunc(p.headStart(), func() {
		sent <- p.packet(ctx)
		cancel()
	}).Stop()

	if p.ping(ctx) == nil {
		return nil
	}
	return <-sent
}

// stranger probes a member that is no neighbour. The packet comes first, since there may be no connection.
func (p prober) stranger(ctx context.Context) error {
	if p.packet(ctx) == nil {
		return nil
	}

	patience := p.headStart()
	if p.roundTrip > farRoundTrip {
		patience += farConnect
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return p.ping(ctx)
}
