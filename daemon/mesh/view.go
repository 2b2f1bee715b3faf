package mesh

import (
	"context"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/peer/turn"
)

func (g *Mesh) post(e peer.Event) { g.cfg.Core.Post(context.Background(), e) }

// connection tells the core and the membership that a connection was made or lost.
func (g *Mesh) connection(id crdt.MachineID, up bool) {
	g.post(peer.Connection{Machine: id, Up: up})
	g.Membership.Connected(id, up)
}

// member tells the core whether a machine is alive, and chooses the connections again.
func (g *Mesh) member(m gossip.Member) {
	if m.ID == g.cfg.Home.ID() {
		return
	}
	g.post(peer.Membership{Machine: m.ID, Alive: m.Alive, Early: m.Early})
	if !m.Alive {
		syncs.Signal(g.fellSilent)
	}
	g.choosePeers()
}

// viewTurn is how long a peer of a large cluster keeps its choice of connections.
const viewTurn = 5 * time.Minute

func (g *Mesh) choosePeers() {
	number := uint64(time.Now().Unix()) / uint64(viewTurn.Seconds())
	wanted := gossip.View(g.cfg.Home.ID(), g.Membership.Members(), turn.MaxLinks, number)
	for _, front := range g.fronts() {
		wanted = append(wanted, front.ID)
	}
	g.Transport.SetPeers(wanted)
	g.cfg.OnChange()
}

// RotateView chooses new connections at the beginning of each turn, when the other machines do.
func (g *Mesh) RotateView(ctx context.Context) error {
	for syncs.After(ctx, time.Until(time.Now().Truncate(viewTurn).Add(viewTurn))) {
		g.choosePeers()
	}
	return nil
}
