package daemon

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/follower"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/netstack/site"
	"starling.dev/starling/peer"
	"starling.dev/starling/server"
)

// buildFollower creates the part that applies the core's state to this machine's network.
func (d *Daemon) buildFollower(context.Context) error {
	name, err := d.home.name()
	if err != nil {
		return err
	}
	cfg := d.followerConfig()
	cfg.Self, cfg.Holder, cfg.SetAliases = name, d.network.NewHolder(), d.network.SetAliases
	d.follower, err = follower.New(cfg)
	return err
}

func (d *Daemon) followerConfig() follower.Config {
	return follower.Config{
		Log: d.cfg.Logger, Cluster: d.facts.cluster, Own: d.facts.own,
		GossipPort: d.cfg.GossipPort, StreamPort: d.cfg.StreamPort,
		Query: func(ctx context.Context, do func(*peer.Core)) error { return d.core.Query(ctx, do) },
		Secret: func(key api.Key, ref string) string {
			item, _ := d.vault.Get(key, ref)
			return item.Value()
		},
		Turned: func() <-chan struct{} { return d.core.Turned() },
		Probe:  d.mesh.probe, PodIPv4: d.nat64.podIPv4, LeadIPv4: d.nat64.leadIPv4,
		Scope:       d.cfg.Namespace,
		PodNAT64:    func(podID string) []netip.Addr { return d.nat64.translator.Addresses(podID) },
		Heard:       func(id crdt.MachineID) uint64 { return d.mesh.transport.Heard(id) },
		Linked:      func(id crdt.MachineID) bool { return d.mesh.transport.Wanted(id) },
		Far:         serverNetwork{d}.IsFar,
		Near:        serverNetwork{d}.isNear,
		OnLost:      d.mesh.lost,
		OnDirectory: func() { d.names.Changed() },
		AwaitAt:     d.mesh.awaitRequests,
		Listening:   d.inventory.setListening,
		SitesSocket: site.Socket(d.cfg.Socket),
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

// awaitRequests waits for the requests that the sites of another machine have open at a pod.
func (g *mesh) awaitRequests(ctx context.Context, id crdt.MachineID, podID string) error {
	_, err := server.NewMemberClient(g.transport.HTTPClient(id), id.String()).AwaitRequests(ctx, &apiv1.AwaitRequestsRequest{PodId: podID})
	return err
}

// Behind implements server.Network.
func (n serverNetwork) Behind(key api.Key, port uint16) (pod api.Key, at uint16, err error) {
	s, ok := n.d.follower.Directory().Service(key)
	if !ok {
		return pod, 0, api.Errorf(api.NotFound, "there is no %s", key)
	}
	i := slices.IndexFunc(s.Ports, func(p service.Port) bool { return p.Port == port && p.Protocol == netstack.ProtocolTCP })
	if i < 0 {
		return pod, 0, api.Errorf(api.NotFound, "%s has no TCP port %d; see `peer get %s -o yaml`", key, port, key)
	}
	if len(s.Endpoints) == 0 {
		return pod, 0, api.Errorf(api.NotFound, "no pod of %s is ready; run `peer why` for its pods", key)
	}
	pods := s.Preferred()
	e := pods[rand.IntN(len(pods))]
	return api.Key{Kind: "Pod", Namespace: key.Namespace, Name: e.Pod}, e.Ports[i], nil
}
