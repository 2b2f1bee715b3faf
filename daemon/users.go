package daemon

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"starling.dev/starling/internal/login"
	"starling.dev/starling/peer"
)

// proof returns the evidence for a user's client that this machine belongs to the cluster.
func (g *mesh) proof(ctx context.Context) (p login.Proof, err error) {
	if !g.transport.Present() {
		return p, errors.New("the machine has withdrawn from the cluster")
	}
	if p.Addresses, err = g.entrances(ctx); err != nil {
		return p, err
	}
	err = g.core.Query(ctx, func(c *peer.Core) { p.Genesis, p.Records = c.AuthLog().Genesis(), c.AuthLog().Since(0) })
	return p, err
}

// entrances returns where users can reach the cluster: one address of each machine, and then the others of this one.
func (g *mesh) entrances(ctx context.Context) ([]string, error) {
	own, err := g.joinAddresses(ctx)
	if err != nil {
		return nil, err
	}

	best := min(len(own), 1)
	list := append([]string{}, own[:best]...)
	for _, m := range g.verifier.Snapshot().Members() {
		if m.ID != g.home.id() {
			list = append(list, g.membership.StreamAddrs(m.ID)...)
		}
	}
	return append(list, own[best:]...), nil
}

// eraseRootKey deletes the root key once users have retired it.
func (g *mesh) eraseRootKey() {
	if g.verifier.Snapshot().Users() == nil {
		return
	}
	if err := os.Remove(filepath.Join(g.cfg.Data, "root.key")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		g.cfg.Logger.Warn("can't delete the retired root key", "error", err)
	}
}
