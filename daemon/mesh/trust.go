package mesh

import (
	"context"

	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/home"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/wire"
)

// admitted reports whether a machine is a member of the cluster now.
func (g *Mesh) admitted(id crdt.MachineID) bool {
	m, known := g.cfg.Verifier.Snapshot().ByID(id)
	return known && !m.Removed
}

// IsMember reports whether this machine has the rank member.
func (g *Mesh) IsMember() bool {
	m, _ := g.cfg.Verifier.Snapshot().ByID(g.cfg.Home.ID())
	return m.Member
}

// removalProof returns the message that proves to a machine that it was removed. It returns nil if there is no proof.
func (g *Mesh) removalProof(ctx context.Context, id crdt.MachineID) []byte {
	var records [][]byte
	err := g.cfg.Core.Query(ctx, func(c *peer.Core) { records = c.AuthLog().RemovalProof(id) })
	if err != nil {
		g.cfg.Logger.Debug("could not notify a removed machine", "id", id, "error", err)
		return nil
	}
	if len(records) == 0 {
		return nil
	}
	return wire.Encode(wire.AuthRecords{Records: records})
}

// expelled reports whether another machine removed this one. A machine that was removed by another may not know.
func (g *Mesh) expelled(id crdt.MachineID) bool {
	m, _ := g.cfg.Verifier.Snapshot().ByID(id)
	return expelled(m)
}

func expelled(m identity.Machine) bool { return m.Removed && m.Remover != m.ID }

// FollowTrust closes connections to machines that are no longer admitted. It fails once another machine has
// removed this one, or this computer has turned out to be a clone. A peer that left voluntarily keeps running until a person
// stops it, so that it can tell the others.
func (g *Mesh) FollowTrust(ctx context.Context) error {
	var last *identity.Snapshot
	for {
		turned := g.cfg.Core.TurnedHere()
		if now := g.cfg.Verifier.Snapshot(); now != last {
			last = now
			if m, _ := now.ByID(g.cfg.Home.ID()); expelled(m) {
				return home.RemovedError(m)
			}
			g.Transport.Recheck()
			g.Membership.Recheck()
			if g.cfg.Verifier.Snapshot().Users() != nil { // they have retired the root key
				g.cfg.Home.EraseRootKey()
			}
		}
		select {
		case <-turned:
		case <-g.Transport.Yielded():
			return g.cfg.OnClone(g.Transport.YieldedTo())
		case <-ctx.Done():
			return nil
		}
	}
}
