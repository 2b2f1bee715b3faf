package daemon

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/auth/login"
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

// entrances returns where users can reach the cluster.
func (g *mesh) entrances(ctx context.Context) ([]string, error) {
	own, err := g.joinAddresses(ctx)
	if err != nil {
		return nil, err
	}

	trust := g.verifier.Snapshot()
	var managers, members [][]string
	for _, m := range trust.Members() {
		switch {
		case m.ID == g.home.id():
		case m.Member:
			members = append(members, g.membership.StreamAddrs(m.ID))
		default:
			managers = append(managers, g.membership.StreamAddrs(m.ID))
		}
	}
	return orderEntrances(own, frontAddresses(g), managers, members), nil
}

// orderEntrances puts the most useful addresses first, since a credential keeps only a few: this machine's best, the fronts, which
// all places can dial, and one of each manager. The members come last; they pass connections on.
func orderEntrances(own, fronts []string, managers, members [][]string) (list []string) {
	add := func(addresses []string) {
		for _, address := range addresses {
			if !slices.Contains(list, address) {
				list = append(list, address)
			}
		}
	}

	add(own[:min(len(own), 1)])
	add(fronts)
	for _, addresses := range managers {
		add(addresses[:min(len(addresses), 1)])
	}
	add(slices.Concat(own, slices.Concat(managers...), slices.Concat(members...)))
	return list
}

// relay returns the managers to which a member passes people on, the living ones first. The order is stable, so that a person's
// next command usually finds the changes of the last one.
func (g *mesh) relay() (to []crdt.MachineID, on bool) {
	if !g.isMember() {
		return nil, false
	}

	alive := map[crdt.MachineID]bool{}
	for _, m := range g.membership.Members() {
		alive[m.ID] = m.Alive
	}

	var silent []crdt.MachineID
	for _, m := range g.verifier.Snapshot().Managers() {
		if alive[m.ID] {
			to = append(to, m.ID)
		} else {
			silent = append(silent, m.ID)
		}
	}
	return append(to, silent...), true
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
