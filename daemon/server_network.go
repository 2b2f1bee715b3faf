package daemon

import (
	"context"
	"errors"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/network"
	"starling.dev/starling/daemon/network/podnet"
	"starling.dev/starling/daemon/server"
	"starling.dev/starling/feature/diagnose/facts"
	"starling.dev/starling/netstack/linux"
)

// serverNetwork joins the parts that answer the API server's questions about the network.
type serverNetwork struct {
	podnet.Dialer         // Dial, Behind
	podnet.TunnelReporter // Tunnels
	*facts.Traffic        // Health
	distances

	// State describes these, and the tunnels.
	kernel   *linux.Network
	nat64    *podnet.NAT64
	follower *network.Follower
}

// distances has the methods that the server asks for at run time.
type distances interface {
	server.Latencies
	IsFar(crdt.MachineID) bool
}

var _ distances = serverNetwork{}

func (d *Daemon) newServerNetwork(collectors facts.Collectors) serverNetwork {
	return serverNetwork{
		Dialer: d.podDialer(), TunnelReporter: podnet.TunnelReporter{Device: d.tunnels}, Traffic: collectors.Traffic,
		distances: &d.mesh, kernel: d.network, nat64: &d.nat64, follower: d.follower,
	}
}

// Findings returns none. The daemon's checks are typed, and all come through [server.Config.Checks].
func (serverNetwork) Findings(context.Context) ([]*apiv1.Finding, error) { return nil, nil }

func (n serverNetwork) State(ctx context.Context) (string, error) {
	text, err := n.kernel.State(ctx)
	tunnels, failed := n.TunnelReporter.State(ctx)
	translated, lost := n.nat64.State()
	return text + translated + tunnels + n.follower.State(), errors.Join(err, failed, lost)
}
