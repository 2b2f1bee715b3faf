package daemon

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/follower"
	"starling.dev/starling/daemon/internal/pressure"
	"starling.dev/starling/daemon/internal/probes"
	"starling.dev/starling/daemon/internal/sleep"
	"starling.dev/starling/internal/auth/keyproof"
	"starling.dev/starling/internal/auth/podsocket"
	"starling.dev/starling/internal/data/shares"
	"starling.dev/starling/internal/diagnose/alerting"
	"starling.dev/starling/internal/logs/podlogs"
	"starling.dev/starling/internal/logs/shipping"
	"starling.dev/starling/internal/machine/apparmor"
	"starling.dev/starling/internal/machine/standby"
	"starling.dev/starling/internal/telemetry/advisor"
	"starling.dev/starling/internal/telemetry/metrics"
	"starling.dev/starling/internal/telemetry/usage"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/wireguard"
	"starling.dev/starling/oci"
	"starling.dev/starling/oci/datadir"
	"starling.dev/starling/peer"
	"starling.dev/starling/server"
	"starling.dev/starling/store"
	"starling.dev/starling/upgrade"
	"starling.dev/starling/vault"
	"starling.dev/starling/volumes"
)

// Task is one goroutine of a peer. Constructors start nothing; Run blocks until its context ends.
type Task interface {
	Run(ctx context.Context) error
	String() string
}

// Daemon is a peer that was built by [Open]. Run runs it.
type Daemon struct {
	cfg        Config
	home       *home
	verifier   *peer.Verifier
	core       *peer.Driver
	network    *linux.Network
	tunnels    *wireguard.Device
	follower   *follower.Follower
	runtime    *oci.Runtime
	logs       *podlogs.Store
	shipper    *shipping.Shipper
	podSockets *podsocket.Sockets
	apparmor   *apparmor.Loader
	containerd *oci.Supervisor // this peer's own containerd; nil if the system's is used
	leases     *oci.Leases
	data       *datadir.Watched
	shares     *shares.Mounter
	facts      *facts
	programs   *server.Programs
	// scanned says whether the startup scan has finished in this process.
	scanned  atomic.Bool
	names    *standby.Primary
	api      *server.Server
	volumes  *volumes.Store
	vault    *vault.Follower
	upgrader *upgrade.Upgrader
	pressure *pressure.Monitor
	prober   *probes.Prober
	sleeper  *sleep.Sleeper
	advisor  *advisor.Advisor
	meter    *usage.Meter
	metrics  *metrics.Port
	alerts   *alerting.Sender

	// The components above call each other through these parts. A component may get a part's methods before the part
	// is complete, because nothing calls them before Run. See [Daemon.connect].
	mesh        mesh
	nat64       nat64
	inventory   inventory
	placed      placed
	puller      puller
	secrets     secretReader
	volumePeers volumePeers
}

// Open opens the data directory and builds the peer. In a new directory, it begins a cluster.
func Open(ctx context.Context, cfg Config) (*Daemon, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	if err := volumes.Reclaim(filepath.Join(cfg.Data, volumes.Dir)); err != nil { // first, since the store may need the space
		cfg.Logger.Warn("can't free the space below the mount points of volumes", "error", err)
	}
	if err := migrate(ctx, cfg, false); err != nil {
		return nil, err
	}
	h, member, err := openHome(cfg)
	if err != nil {
		return nil, storeError(cfg, err)
	}
	if !member {
		if err := h.found(); err != nil {
			return nil, errors.Join(err, h.store.Close())
		}
		cfg.Logger.Info("created a new cluster", "cluster", h.log.Cluster(), "machine", cfg.Name)
	}
	d := &Daemon{cfg: cfg, home: h, verifier: peer.NewVerifier(crdt.VerifyEd25519), programs: server.NewPrograms()}
	d.shares = shares.Of(cfg.Namespace)
	d.data = &datadir.Watched{Dir: datadir.Of(cfg.Namespace)}
	err = d.build(ctx)
	if why, removed := removal(err); removed {
		err = retired(why, d.retireUnopened(ctx))
	}
	if err != nil {
		return nil, errors.Join(err, h.store.Close())
	}
	return d, nil
}

func (d *Daemon) build(ctx context.Context) error {
	d.verifier.Update(d.home.log.Snapshot())
	name, err := d.home.name()
	if err != nil {
		return err
	}
	for _, part := range []func(context.Context) error{
		func(context.Context) error { return d.nat64.build(d.cfg.Logger) },
		d.buildNetwork, d.buildTunnels, d.buildFollower, d.buildNames, d.buildRuntime, d.buildVolumes, d.buildCore, d.buildVault,
		func(context.Context) error { return d.buildGossip(name) },
		d.connect, d.buildServer, d.buildUpgrader,
	} {
		if err := part(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (d *Daemon) buildNetwork(context.Context) (err error) {
	cluster, id := d.home.log.Cluster(), d.home.id()
	prefix := netstack.ClusterPrefix(cluster[:])
	d.facts = &facts{cfg: d.cfg, cluster: prefix, own: netstack.MachinePrefix(prefix, id[:])}
	d.network, err = linux.New(linux.Config{
		Mode: linux.Mode(d.home.log.Genesis().Network), Cluster: prefix, Own: d.facts.own, Scope: d.cfg.Namespace,
		Forwarding: filepath.Join(filepath.Dir(d.cfg.Socket), "forwarding"), // in /run, which is empty after a boot
		Repair:     d.repairNetwork, Again: d.placed.lookAtNetwork,
		Router: d.cfg.Router, Log: d.cfg.Logger.With("part", "network"),
	})
	if err != nil {
		return fmt.Errorf("prepare the machine's network: %w", err)
	}
	d.nat64.network = d.network
	d.facts.delegated = linux.Mode(d.home.log.Genesis().Network) == linux.Cloud
	d.facts.networks = d.network.IPv4Networks
	if d.home.isLAN() {
		d.facts.lan = d.network.LANPrefix
	}
	if a := d.home.firstAddress(); a.IsValid() {
		d.facts.address.Store(&a)
	}
	return nil
}

func (d *Daemon) buildCore(context.Context) (err error) {
	tunnelKey, err := d.home.tunnelKey()
	if err != nil {
		return err
	}

	d.alerts = newAlertSender(d)
	h := &machineHost{
		images: d.runtime.Images(), containers: d.runtime.Containers(),
		tunnels: tunnels{d.tunnels, d.home.facts.WireGuard, d.home.isLAN(), keyproof.Make(tunnelKey, d.facts.own)},
		network: podNetwork{d.network, d.nat64.translator, &d.nat64.untranslated, d.tunnels, d.follower, claims{
			d.facts.cluster, d.facts.delegated, func(ctx context.Context, do func(*peer.Core)) error { return d.core.Query(ctx, do) },
		}, d.cfg.Logger},
		provider: provider{d}, Certifier: d.certifier(), volumes: d.volumes, facts: d.facts, leases: d.leases, programs: d.programs,
		Sender: d.alerts, shares: d.shares,
	}
	o := &opener{home: d.home, verifier: d.verifier, scanned: &d.scanned}
	d.core, err = peer.NewDriver(peer.DriverConfig{
		Open: o.open, Transport: lazyTransport{&d.mesh}, Host: h, Verifier: d.verifier, Logger: d.cfg.Logger.With("part", "core"),
		Boot: oci.BootTime,
	})
	return err
}

// connect completes the parts that were handed out before the core and the mesh existed.
func (d *Daemon) connect(context.Context) error {
	d.placed = placed{core: d.core}
	d.puller.core = d.core
	d.secrets = secretReader{vault: d.vault, transport: d.mesh.transport, membership: d.mesh.membership}
	d.volumePeers = volumePeers{core: d.core, transport: d.mesh.transport}
	d.inventory = inventory{
		advertise: d.cfg.Advertise, self: d.home.selfKey, facts: d.facts, core: d.core, network: d.network,
		membership: d.mesh.membership, log: d.cfg.Logger,
	}

	d.pressure = pressure.NewMonitor(pressure.Config{
		Data: d.cfg.Data, Core: d.core, Runtime: d.runtime, Images: d.runtime.Images(),
		Self: d.home.selfKey, Pod: d.placed.podByID, Volumes: d.volumes.Dirs, Reclaim: d.logs.Expire, Log: d.cfg.Logger,
	})
	d.facts.faults = d.pressure.Faults
	d.shipper = newShipper(d)
	d.prober, d.sleeper = newProberAndSleeper(d)
	d.meter = newMeter(d)
	return nil
}

// currentStore returns the loop's current store. The loop may reopen the store at any time.
func (h *home) currentStore(ctx context.Context, core *peer.Driver) (s *store.Store, err error) {
	err = core.Query(ctx, func(*peer.Core) { s = h.store })
	return s, err
}

// Run runs all tasks until the context ends, a task fails, or the machine is removed from the cluster. A
// removal also ends the machine's pods.
func (d *Daemon) Run(ctx context.Context) error {
	// Most tasks outlast the context by the announcement of the stop and by a shutdown, which need the core and the connections.
	lasting, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	group, running := errgroup.WithContext(lasting)
	supervising, endSupervision := context.WithCancel(running)
	defer endSupervision()
	startTasks(running, group, slices.Concat(d.coreTasks(), d.podTasks(), d.networkTasks(), d.apiTasks()))
	supervisors := startTasks(supervising, group, d.containerTasks())

	podsLimit := sync.OnceValue(d.cfg.shutdownLimit)
	defer context.AfterFunc(ctx, func() {
		defer end()
		d.api.AnnounceStop(lasting, podsLimit() > 0)
		if podsLimit() == 0 {
			return
		}

		endSupervision()
		supervisors.Wait()
		shutdown{core: d.core, facts: d.facts, follower: d.follower, stopPods: d.stopPods, log: d.cfg.Logger}.run(running, podsLimit())
	})()

	err := group.Wait()
	if why, removed := removal(err); removed {
		err = retired(why, d.retire(ctx))
	}
	err = errors.Join(err, d.data.Close())
	return errors.Join(err, d.follower.Close(), d.network.Close(), d.home.store.Close(), d.finishShutdown(ctx, podsLimit()), d.runtime.Close())
}

// startTasks runs tasks in a group until a context ends. The result waits for these tasks alone.
func startTasks(ctx context.Context, group *errgroup.Group, tasks []Task) *sync.WaitGroup {
	var started sync.WaitGroup
	for _, t := range tasks {
		started.Add(1)
		group.Go(func() error {
			defer started.Done()
			if err := t.Run(ctx); err != nil && ctx.Err() == nil {
				return fmt.Errorf("%s: %w", t, err)
			}
			return nil
		})
	}
	return &started
}

// stopPods stops the pods of a machine that is going down. systemd would send them SIGTERM, after the network has gone.
func (d *Daemon) stopPods(ctx context.Context, plan oci.ShutdownPlan) error {
	defer d.shares.UnblockAll(shares.None)()
	return plan.Run(ctx, d.runtime)
}

// finishShutdown stops the pods that a failure has left running, and unmounts their shares, if the machine is going down.
func (d *Daemon) finishShutdown(ctx context.Context, limit time.Duration) error {
	if limit == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()
	defer d.shares.UnblockAll(shares.None)()
	return errors.Join(d.runtime.Shutdown(ctx), d.shares.Purge()) // systemd would wait for a server that is down
}

// lazyTransport allows the loop to be built before the transport that feeds it.
type lazyTransport struct{ mesh *mesh }

func (l lazyTransport) Send(to crdt.MachineID, frame []byte) error {
	return l.mesh.transport.Send(to, frame)
}

// task is a function with a name.
type task struct {
	name string
	run  func(context.Context) error
}

func named(name string, run func(context.Context) error) Task { return task{name, run} }

func (t task) Run(ctx context.Context) error { return t.run(ctx) }
func (t task) String() string                { return t.name }

// serverConfig returns the configuration of the API server.
func (d *Daemon) serverConfig() server.Config {
	backups := &backupWriter{version: d.cfg.Version, data: d.cfg.Data, home: d.home, core: d.core, vault: d.vault}
	return server.Config{
		Driver: d.core, Runtime: serverRuntime{d.runtime, d.runtime.Images(), d.placed.neededImages, d.sleeper},
		Network: serverNetwork{d}, Members: d.mesh.transport, Ping: d.mesh.ping, Elsewhere: d.mesh.elsewhere,
		Call: d.mesh.newcomers.calls.add, CanCall: d.mesh.newcomers.calls.check,
		Key: d.home.key, Addresses: d.mesh.inviteAddresses, Logger: d.cfg.Logger.With("part", "api"), Programs: d.programs,
		Releases: d.cfg.releases(), Backup: backups.write, Vault: d.vault, Volumes: d.volumes, Checks: serverNetwork{d}.checks(),
		Warn: settingFaults, Entrances: d.mesh.entrances, Trust: d.verifier.Snapshot,
		Traffic: follower.Traffic(d.follower), Accesses: follower.AccessLog(d.follower), Logs: d.logs,
		Meter: d.meter, Sites: d.follower.Sites, AwaitRequests: d.follower.Requests.AwaitHere,
		BeforeDemotion: func(ctx context.Context) error {
			return prepareDemotion(ctx, d.cfg.Data, d.home.selfKey().Name, d.runtime.Images())
		},
	}
}

// storeError gives an error of a data directory that can't be opened its code, which leads to a remedy.
func storeError(cfg Config, err error) error {
	switch {
	case errors.Is(err, store.ErrInUse):
		return api.Errorf(api.DataDirInUse, "%s: %w", cfg.Data, err)
	case errors.Is(err, store.ErrCopied):
		return api.Errorf(api.DataDirCopied, "%s: %w", cfg.Data, err)
	case errors.Is(err, store.ErrFormat):
		return api.Errorf(api.DataDirNewer, "%s: %w", cfg.Data, err)
	case errors.Is(err, store.ErrOlder):
		return api.Errorf(api.DataDirOlder, "%s: %w", cfg.Data, err)
	case errors.Is(err, store.ErrDiskFull):
		return api.Errorf(api.DiskFull, "%s: %w", cfg.Data, err)
	case errors.Is(err, store.ErrDiskFailed), errors.Is(err, syscall.EIO), errors.Is(err, syscall.EROFS):
		return api.Errorf(api.DiskFailed, "%s: %w", cfg.Data, err)
	}
	return err
}
