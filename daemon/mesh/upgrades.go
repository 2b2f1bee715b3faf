package mesh

import (
	"bytes"
	"context"
	"io"
	"iter"
	"math/rand/v2"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/server"
	"starling.dev/starling/feature/upgrade"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/peer/identity"
)

// UpgradePeers tells the upgrader about the other members.
type UpgradePeers struct {
	Self       crdt.MachineID
	Core       *peer.Driver
	Trust      func() *identity.Snapshot
	Paths      *gossip.Paths
	Membership *gossip.Membership
}

// Upgrades returns the state of all members' upgrades while this machine waits for its own.
func (u UpgradePeers) Upgrades(ctx context.Context) []upgrade.Machine {
	var all []upgrade.Machine
	err := u.Core.Query(ctx, func(c *peer.Core) {
		of := func(name string, alive bool) (m upgrade.Machine) {
			if seen, ok := c.See(api.Key{Kind: "Machine", Name: name}); ok {
				m = upgrade.MachineOf(name, alive, seen.Object.Fields, seen.Object.Status())
			}
			return m
		}
		if peer.SyncedOrAlone(c) && of(c.Self().Name, true).Phase == upgrade.Waiting {
			for _, m := range c.Members() {
				all = append(all, of(m.Name, m.Alive))
			}
		}
	})
	if err != nil {
		return nil
	}
	return all
}

// releaseTime bounds the download of a release from one machine.
const releaseTime = 5 * time.Minute

// ReleaseSources asks the reachable members for a release, in random order. It skips those that don't have it. Managers come
// first: the signature protects the content, but any source can waste releaseTime.
func (u UpgradePeers) ReleaseSources(ctx context.Context, want *apiv1.Release) iter.Seq[io.Reader] {
	return func(yield func(io.Reader) bool) {
		for _, m := range managersFirst(u.Membership.Members(), u.Trust().IsManager) {
			if !m.Alive || m.ID == u.Self {
				continue
			}
			ctx, cancel := context.WithTimeout(ctx, releaseTime)
			in, err := server.NewMemberClient(u.Paths.BulkClient(m.ID), m.ID.String()).ExportRelease(ctx, want)
			enough := err == nil && in.Receive() && !yield(io.MultiReader(bytes.NewReader(in.Msg().GetData()), apiv1.ReadChunks(in)))
			cancel()
			if enough {
				return
			}
		}
	}
}

// managersFirst returns the managers and then the other machines, each in random order.
func managersFirst(machines []gossip.Member, isManager func(crdt.MachineID) bool) []gossip.Member {
	var managers, others []gossip.Member
	for _, i := range rand.Perm(len(machines)) {
		if m := machines[i]; isManager(m.ID) {
			managers = append(managers, m)
		} else {
			others = append(others, m)
		}
	}
	return append(managers, others...)
}
