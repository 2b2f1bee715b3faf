package daemon

import (
	"context"
	"errors"
	"path/filepath"
	"sync/atomic"

	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/home"
	"starling.dev/starling/daemon/machine"
	"starling.dev/starling/daemon/mesh"
	"starling.dev/starling/daemon/network"
	"starling.dev/starling/daemon/network/podnet"
	"starling.dev/starling/daemon/network/portrelay"
	"starling.dev/starling/daemon/placed"
	"starling.dev/starling/daemon/server"
	"starling.dev/starling/feature/alerts"
	"starling.dev/starling/feature/auth/podsocket"
	"starling.dev/starling/feature/containers/datadir"
	"starling.dev/starling/feature/containers/images"
	"starling.dev/starling/feature/containers/kernel"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/containers/pressure"
	"starling.dev/starling/feature/containers/probes"
	"starling.dev/starling/feature/containers/sleep"
	"starling.dev/starling/feature/logs/podlogs"
	"starling.dev/starling/feature/logs/shipping"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/feature/projects/updater"
	"starling.dev/starling/feature/telemetry/advisor"
	"starling.dev/starling/feature/telemetry/metrics"
	"starling.dev/starling/feature/telemetry/usage"
	"starling.dev/starling/feature/upgrade"
	"starling.dev/starling/feature/upgrade/exemptions"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/feature/volumes/drbd"
	"starling.dev/starling/feature/volumes/shares"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/dns/standby"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/wireguard"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/vault"
	"starling.dev/starling/peer/vault/mask"
)

// Daemon is a peer that was built by [Open]. Run runs it.
type Daemon struct {
	cfg        Config
	home       *home.Home
	verifier   *peer.Verifier
	core       *peer.Driver
	network    *linux.Network
	tunnels    *wireguard.Device
	follower   *network.Follower
	runtime    *oci.Runtime
	logs       *podlogs.Store
	shipper    *shipping.Shipper
	podSockets *podsocket.Sockets
	apparmor   *kernel.AppArmorLoader
	containerd *oci.Supervisor // this peer's own containerd; nil if the system's is used
	leases     *oci.Leases
	data       *datadir.Watched
	shares     *shares.Mounter
	facts      *machine.Facts
	floor      *machine.Floor
	syncPorts  *drbd.PortTable
	programs   *server.Programs
	// scanned says whether the startup scan has finished in this process.
	scanned    atomic.Bool
	names      *standby.Primary
	api        *server.Server
	volumes    *volumes.Store
	syncStore  *volumes.SyncStore
	vault      *vault.Follower
	upgrader   *upgrade.Upgrader
	pressure   *pressure.Monitor
	prober     *probes.Prober
	sleeper    *sleep.Sleeper
	relays     *portrelay.Relays
	advisor    *advisor.Advisor
	updater    *updater.Updater
	exemptions exemptions.Recorder
	trials     *projects.Follower
	meter      *usage.Meter
	metrics    *metrics.Port
	alerts     *alerts.Sender

	// The components above call each other through these parts. A component may get a part's methods before the part
	// is complete, because nothing calls them before Run. See [Daemon.connect] and [Daemon.buildHost].
	host          machineHost
	mesh          mesh.Mesh
	tunnelPaths   podnet.TunnelPaths
	nat64         podnet.NAT64
	inventory     machine.Watcher
	pods          placed.Pods
	placedVolumes placed.Volumes
	puller        images.Puller
	secrets       placed.SecretReader
	credentials   mask.Source
}

// Open opens the data directory and builds the peer. In a new directory, it begins a cluster.
func Open(ctx context.Context, cfg Config) (*Daemon, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	EndStuckPeer(ctx, cfg)
	if err := volumes.Reclaim(filepath.Join(cfg.Data, volumes.Dir)); err != nil { // first, since the store may need the space
		cfg.Logger.Warn("can't free the space below the mount points of volumes", "error", err)
	}
	if err := migrateData(ctx, cfg, false); err != nil {
		return nil, err
	}
	h, member, err := home.Open(cfg.home())
	if err != nil {
		return nil, home.StoreError(cfg.home(), err)
	}
	if !member {
		if err := h.Found(); err != nil {
			return nil, errors.Join(err, h.Store.Close())
		}
		cfg.Logger.Info("created a new cluster", "cluster", h.Log.Cluster(), "machine", cfg.Name)
	}
	d := &Daemon{cfg: cfg, home: h, verifier: peer.NewVerifier(crdt.VerifyEd25519), programs: server.NewPrograms()}
	d.shares = shares.Of(cfg.Namespace)
	d.data = &datadir.Watched{Dir: datadir.Of(cfg.Namespace)}
	err = d.build(ctx)
	if why, removed := home.Removal(err); removed {
		err = home.Retired(why, d.retireUnopened(ctx))
	}
	if err != nil {
		return nil, errors.Join(err, h.Store.Close())
	}
	return d, nil
}

func (d *Daemon) build(ctx context.Context) error {
	d.verifier.Update(d.home.Log.Snapshot())
	name, err := d.home.Name()
	if err != nil {
		return err
	}
	for _, part := range []func(context.Context) error{
		func(context.Context) error { return d.nat64.Build(d.cfg.Logger) },
		d.buildNetwork, d.buildTunnels, d.buildFollower, d.buildNames, d.buildRuntime, d.buildVolumes, d.buildCore, d.buildVault,
		func(context.Context) error { return d.buildMesh(name) },
		d.connect, d.buildServer, d.buildUpgrader, d.buildHost,
	} {
		if err := part(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (d *Daemon) buildCore(context.Context) (err error) {
	opener := &home.Opener{
		Home: d.home, Verifier: d.verifier, Scanned: &d.scanned, Namespace: d.cfg.Namespace, LogBudget: d.cfg.LogBudget,
		Unfreezing: d.leases.Unfreezing,
	}
	d.core, err = peer.NewDriver(peer.DriverConfig{
		Open: opener.Open, Transport: &d.mesh, Host: &d.host, Verifier: d.verifier, Logger: d.cfg.Logger.With("part", "core"),
		Boot: oci.BootTime,
	})
	return err
}

func (d *Daemon) buildVault(context.Context) error {
	v, err := vault.Open(d.cfg.Data, d.home.Key)
	d.vault = &vault.Follower{
		Vault: v, Core: d.core, Ask: d.secrets.AskForValues, Fetched: d.follower.Nudge, Log: d.cfg.Logger.With("part", "secrets"),
	}
	return err
}

// connect completes the parts that were handed out before the core and the mesh existed.
func (d *Daemon) connect(context.Context) error {
	d.pods.Core = d.core
	d.placedVolumes.Core = d.core
	d.syncStore = newSyncStore(d)
	d.puller.Core = d.core
	d.secrets = placed.SecretReader{Vault: d.vault, Transport: d.mesh.Transport, Membership: d.mesh.Membership}
	d.credentials.Core, d.credentials.Value = d.core, d.secrets.Stored
	d.tunnelPaths = podnet.TunnelPaths{
		Device: d.tunnels, Cluster: d.facts.Cluster, Links: d.mesh.Paths(), Trust: d.verifier.Snapshot,
		Members: d.mesh.Membership.Members, Ping: d.mesh.Transport.Ping,
	}
	d.floor = machine.NewFloor(d.core)
	d.facts.CheckFloor = d.floor.Check
	d.facts.Entrance = d.entrance
	d.inventory = machine.Watcher{
		Advertise: d.cfg.Advertise, Self: d.home.SelfKey, Facts: d.facts, Core: d.core, Network: d.network,
		Membership: d.mesh.Membership, Log: d.cfg.Logger,
	}

	d.pressure = pressure.NewMonitor(pressure.MonitorConfig{
		Data: d.cfg.Data, Core: d.core, Runtime: d.runtime, Images: d.runtime.Images(),
		Self: d.home.SelfKey, Pod: d.pods.ByID, Volumes: d.volumes.Dirs, Reclaim: d.logs.Expire, Log: d.cfg.Logger,
	})
	d.facts.Faults = d.pressure.Faults
	d.shipper = d.newShipper()
	d.prober, d.sleeper = d.newProberAndSleeper()
	d.relays = portrelay.New(portrelay.Config{
		Core: d.core, Directory: d.follower.Directory(), Machine: netstack.MachineAddress(d.facts.Own),
		Namespace: d.network.NamespacePath, Reserved: d.follower.UsesPort, Log: d.cfg.Logger,
	})
	d.meter = d.newMeter()
	d.alerts = d.newAlertSender()
	if err := d.syncPorts.Sync(); err != nil { // a firewall may have removed the table while no peer ran
		d.cfg.Logger.Warn("guard the ports of synchronous volumes", "error", err)
	}
	return nil
}

// name returns this machine's name.
func (d *Daemon) name() string { return d.home.SelfKey().Name }

func (d *Daemon) masks() *mask.Source { return &d.credentials }
