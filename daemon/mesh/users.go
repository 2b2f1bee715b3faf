package mesh

import (
	"context"
	"errors"

	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/auth/login"
	"starling.dev/starling/peer"
)

// proof returns the evidence for a user's client that this machine belongs to the cluster.
func (g *Mesh) proof(ctx context.Context) (p login.Proof, err error) {
	if !g.Transport.Present() {
		return p, errors.New("the machine has withdrawn from the cluster")
	}
	if p.Addresses, err = g.Entrances(ctx); err != nil {
		return p, err
	}
	err = g.cfg.Core.Query(ctx, func(c *peer.Core) { p.Genesis, p.Records = c.AuthLog().Genesis(), c.AuthLog().Since(0) })
	return p, err
}

// Entrances returns where users can reach the cluster.
func (g *Mesh) Entrances(ctx context.Context) ([]string, error) {
	own, err := g.joinAddresses(ctx)
	if err != nil {
		return nil, err
	}
	return login.Entrances(g.cfg.Verifier.Snapshot(), g.cfg.Home.ID(), own, g.frontAddresses(), g.Membership.StreamAddrs), nil
}

// relay returns the managers to which a member passes people on. on is false for a manager.
func (g *Mesh) relay() (to []crdt.MachineID, on bool) {
	if !g.IsMember() {
		return nil, false
	}

	alive := map[crdt.MachineID]bool{}
	for _, m := range g.Membership.Members() {
		alive[m.ID] = m.Alive
	}
	return login.RelayTargets(g.cfg.Verifier.Snapshot(), alive), true
}
