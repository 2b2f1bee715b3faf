package daemon

import (
	"context"
	"net/netip"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/network"
	"starling.dev/starling/feature/sites"
	"starling.dev/starling/netstack/ipv4/relay"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// buildFollower creates the part that applies the core's state to this machine's network.
func (d *Daemon) buildFollower(context.Context) error {
	name, err := d.home.Name()
	if err != nil {
		return err
	}
	cfg := d.followerConfig()
	cfg.Self, cfg.Holder, cfg.SetAliases = name, d.network.NewHolder(), d.network.SetAliases
	d.follower, err = network.New(cfg)
	return err
}

func (d *Daemon) followerConfig() network.Config {
	return network.Config{
		Log: d.cfg.Logger, Cluster: d.facts.Cluster, Own: d.facts.Own,
		GossipPort: d.cfg.GossipPort, StreamPort: d.cfg.StreamPort,
		Query: func(ctx context.Context, do func(*peer.Core)) error { return d.core.Query(ctx, do) },
		Secret: func(key api.Key, ref string) string {
			item, _ := d.vault.Get(key, ref)
			return item.Value()
		},
		Turned: func() <-chan struct{} { return d.core.Turned() },
		Probe:  d.mesh.Probe, PodIPv4: d.nat64.PodIPv4, LeadIPv4: d.nat64.LeadIPv4,
		Scope:       d.cfg.Namespace,
		PodNAT64:    func(podID string) []netip.Addr { return d.nat64.Translator.Addresses(podID) },
		Heard:       func(id crdt.MachineID) uint64 { return d.mesh.Transport.Heard(id) },
		Linked:      func(id crdt.MachineID) bool { return d.mesh.Transport.Wanted(id) },
		Far:         d.mesh.IsFar,
		Near:        d.mesh.IsNear,
		OnLost:      d.mesh.Lost,
		OnDirectory: func() { d.names.Changed() },
		OnDrain:     func(ctx context.Context, podID string) { d.core.Post(ctx, engine.Leaving{ID: podID}) },
		ConfirmAt:   d.mesh.ConfirmDrain,
		InUse:       func(podID string, byName bool) bool { return d.podDialer().InUse(podID, byName) },
		AwaitAt:     d.mesh.AwaitRequests,
		Listening:   d.inventory.SetListening,
		Answering:   d.inventory.SetPoolAddresses,
		SitesSocket: sites.Socket(d.cfg.Socket),
		SeparateVisitors: func(podID string, separate bool) {
			_ = relay.SeparateVisitors(d.network.NamespacePath(podID), separate) // a pod without a network gets it when it is connected
		},
		TunnelPort: func() uint16 {
			facts, _ := d.tunnels.Facts() // zero without a device
			return facts.Port
		},
		TunnelsInPeer: func() bool {
			facts, _ := d.tunnels.Facts()
			return facts.Kind == "process"
		},
	}
}
