package daemon

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"iter"
	"math/rand/v2"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/gossip"
	"starling.dev/starling/identity"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/server"
	"starling.dev/starling/upgrade"
)

func (c Config) releases() upgrade.Releases { return upgrade.Releases{Data: c.Data, Key: c.ReleaseKey} }

func (d *Daemon) buildUpgrader(context.Context) error {
	peers := upgradePeers{
		self: d.home.id(), core: d.core, trust: d.verifier.Snapshot, transport: d.mesh.transport, membership: d.mesh.membership,
	}
	d.upgrader = upgrade.New(upgrade.Config{
		Releases: d.cfg.releases(), Process: d.cfg.Process, Self: d.home.selfKey().Name, Version: d.cfg.Version,
		Machines: peers.upgrades, Turned: d.core.Turned, Sources: peers.releaseSources, Log: d.cfg.Logger.With("part", "upgrade"),
		Health:  func(ctx context.Context) (*apiv1.HealthResponse, error) { return d.api.Health(ctx, nil) },
		Changed: func() { d.mesh.post(engine.Again{Key: d.home.selfKey(), Step: "inventory"}) },
	})
	d.facts.upgrade = d.upgrader.Report
	return nil
}

// upgradePeers tells the upgrader about the other members.
type upgradePeers struct {
	self       crdt.MachineID
	core       *peer.Driver
	trust      func() *identity.Snapshot
	transport  *gossip.Transport
	membership *gossip.Membership
}

// upgrades returns the state of all members' upgrades while this machine waits for its own.
func (u upgradePeers) upgrades(ctx context.Context) []upgrade.Machine {
	var all []upgrade.Machine
	err := u.core.Query(ctx, func(c *peer.Core) {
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

// releaseSources asks the reachable members for a release, in random order. It skips those that don't have it. Managers come
// first: the signature protects the content, but any source can waste releaseTime.
func (u upgradePeers) releaseSources(ctx context.Context, want *apiv1.Release) iter.Seq[io.Reader] {
	return func(yield func(io.Reader) bool) {
		for _, m := range managersFirst(u.membership.Members(), u.trust().IsManager) {
			if !m.Alive || m.ID == u.self {
				continue
			}
			ctx, cancel := context.WithTimeout(ctx, releaseTime)
			in, err := server.NewMemberClient(gossip.PathsOf(u.transport).BulkClient(m.ID), m.ID.String()).ExportRelease(ctx, want)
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

// Health implements server.Network.
func (n serverNetwork) Health() *apiv1.HealthResponse {
	services, sites := n.d.follower.Health()
	names := ""
	select {
	case <-n.d.names.Server.Ready():
	default:
		names = "the server does not listen"
	}
	return &apiv1.HealthResponse{
		Checks: map[string]*apiv1.Check{
			"services": {Fault: services}, "sites": {Fault: cmp.Or(sites.Failed, sites.NoHTTPS)}, "DNS": {Fault: names},
		},
		Requests: sites.Requests, Errors: sites.Errors,
	}
}
