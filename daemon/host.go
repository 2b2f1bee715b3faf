package daemon

import (
	"context"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/daemon/network/podnet"
	"starling.dev/starling/daemon/placed"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/containers/sleep"
	"starling.dev/starling/feature/sites/acme"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/machine"
)

// buildHost completes the host that the core was built with. It comes last, since steps use most parts.
func (d *Daemon) buildHost(context.Context) error {
	tunnelKey, err := d.home.TunnelKey()
	if err != nil {
		return err
	}

	cluster := d.home.Log.Cluster()
	values := placed.Certificates{Core: d.core, Reader: &d.secrets, Apply: d.api.Apply, Started: time.Now()}
	d.host = machineHost{
		deliveries: deliveries{placed.SecretVersions{Core: d.core, Vault: d.vault}, d.masks(), d.logs, d.cfg.Logger},
		Certifier: acme.Client{
			Secrets:    values,
			MachineKey: d.home.Key, Servers: d.follower.SiteAddresses, Now: time.Now, Unstored: new(sync.Map), Windows: new(sync.Map),
		},
		RecordKeeper: acme.Zones{Secrets: values, Cluster: cluster[:], Majority: shareRounds(d.confirmMajority)},
		network: podnet.New(podnet.Config{
			Kernel: d.network, NAT64: &d.nat64, Tunnels: d.tunnels, Follower: d.follower, Core: d.core,
			Cluster: d.facts.Cluster, Cloud: d.facts.Delegated, Log: d.cfg.Logger,
		}),
		tunnels: podnet.TunnelSwitch{
			Device: d.tunnels, Told: d.home.WireGuard(), LAN: d.home.IsLAN(), Proof: machine.ProveKey(tunnelKey, d.facts.Own),
			KeepPort: d.home.SetTunnelPort,
		},

		ContainerRecords: d.runtime.Containers(), Syncer: d.syncStore,
		AlertSender: d.alerts, runtime: d.runtime, volumes: d.syncStore, shares: d.shares, data: d.data,
		facts: d.facts, leases: d.leases, programs: d.programs, sleeper: d.sleeper, pods: &d.pods,
	}
	return nil
}

// machineHost gives steps access to this machine.
type machineHost struct {
	deliveries
	host.Certifier
	host.Syncer
	host.ContainerRecords
	host.RecordKeeper
	host.AlertSender
	runtime  *oci.Runtime
	network  host.Network
	volumes  host.Volumes
	facts    host.Facts
	programs host.LoopCaller
	leases   *oci.Leases
	tunnels  host.Tunnels
	shares   host.Shares
	data     host.Data
	sleeper  *sleep.Sleeper
	pods     *placed.Pods
}

var _ host.Host = (*machineHost)(nil)

func (h *machineHost) Images() host.Images          { return h.runtime.Images() }
func (h *machineHost) Containers() host.Containers  { return h.runtime.Containers() }
func (h *machineHost) Network() host.Network        { return h.network }
func (h *machineHost) Volumes() host.Volumes        { return h.volumes }
func (h *machineHost) Shares() host.Shares          { return h.shares }
func (h *machineHost) Facts() host.Facts            { return h.facts }
func (h *machineHost) Leases() host.Leases          { return h.leases }
func (h *machineHost) Tunnels() host.Tunnels        { return h.tunnels }
func (h *machineHost) CustomLoops() host.LoopCaller { return h.programs }
func (h *machineHost) Data() host.Data              { return h.data }

// TransferImages implements host.ImageGiver.
func (h *machineHost) TransferImages(ctx context.Context, machines []string) error {
	needed, err := h.pods.NeededImages(ctx)
	if err != nil {
		return err
	}
	return h.runtime.Images().Transfer(ctx, needed, machines)
}

// Signal implements host.DataProvider.
func (h *machineHost) Signal(ctx context.Context, podID, container, signal string) error {
	return h.runtime.Signal(ctx, podID, container, signal)
}

// Passes implements host.Inspector.
func (h *machineHost) Passes(ctx context.Context, podID, container, generation string) bool {
	if !h.sleeper.State(podID).Runs(false) {
		return false // the last report is from before the pod slept
	}
	return h.pods.IsReady(ctx, podID, container, generation)
}

// Declared implements host.Inspector.
func (h *machineHost) Declared(ctx context.Context, id string) (host.Declared, error) {
	return h.runtime.Declared(ctx, id)
}

// WakeDependencies implements host.Waker.
func (h *machineHost) WakeDependencies(ctx context.Context, pod api.Key) {
	h.sleeper.WakeDependencies(ctx, pod)
}
