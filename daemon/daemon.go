package daemon

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"sync/atomic"
	"syscall"

	"golang.org/x/sync/errgroup"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/follower"
	"starling.dev/starling/gossip"
	"starling.dev/starling/internal/wake"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/clat"
	"starling.dev/starling/netstack/dns"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/wireguard"
	"starling.dev/starling/oci"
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
	membership *gossip.Membership
	transport  *gossip.Transport
	network    *linux.Network
	translator *clat.Device
	tunnels    *wireguard.Device
	follower   *follower.Follower
	// untranslated is why this machine has no NAT64, or nil if it has one.
	untranslated atomic.Pointer[error]
	runtime      *oci.Runtime
	containerd   *oci.Supervisor // this peer's own containerd; nil if the system's is used
	leases       *oci.Leases
	facts        *facts
	programs     *server.Programs
	// scanned says whether the startup scan has finished in this process.
	scanned atomic.Bool
	names   *dns.Server
	api     *server.Server
	// listening is closed once the socket for commands is open.
	listening chan struct{}
	volumes   *volumes.Store
	vault     *vault.Follower
	upgrader  *upgrade.Upgrader
	prefetch  prefetcher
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
	d := &Daemon{cfg: cfg, home: h, verifier: peer.NewVerifier(crdt.VerifyEd25519), programs: server.NewPrograms(), listening: make(chan struct{})}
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
		d.buildTranslator, d.buildNetwork, d.buildTunnels, d.buildFollower, d.buildNames, d.buildRuntime, d.buildVolumes, d.buildCore, d.buildVault,
		func(context.Context) error { return d.buildGossip(name) },
		d.buildServer, d.buildUpgrader,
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
		Repair:     d.repairNetwork, Again: d.lookAtNetwork, Router: d.cfg.Router, Log: d.cfg.Logger.With("part", "network"),
	})
	if err != nil {
		return fmt.Errorf("prepare the machine's network: %w", err)
	}
	d.facts.delegated = linux.Mode(d.home.log.Genesis().Network) == linux.Cloud
	d.facts.networks = d.network.IPv4Networks
	if d.isLAN() {
		d.facts.lan = d.network.LANPrefix
	}
	if a := d.firstAddress(); a.IsValid() {
		d.facts.address.Store(&a)
	}
	return nil
}

// isLAN reports whether the cluster's pods have addresses of their LAN.
func (d *Daemon) isLAN() bool { return linux.Mode(d.home.log.Genesis().Network) == linux.Lan }

func (d *Daemon) buildCore(context.Context) (err error) {
	h := &machineHost{
		images: d.runtime.Images(), containers: d.runtime.Containers(), tunnels: tunnels{d.tunnels, d.home.facts.WireGuard, d.isLAN()},
		network: podNetwork{d.network, d.translator, &d.untranslated, d.tunnels, d.follower, claims{
			d.facts.cluster, d.facts.delegated, func(ctx context.Context, do func(*peer.Core)) error { return d.core.Query(ctx, do) },
		}, d.cfg.Logger},
		provider: provider{d}, Certifier: d.certifier(), volumes: d.volumes, facts: d.facts, leases: d.leases, programs: d.programs,
	}
	o := &opener{home: d.home, verifier: d.verifier, scanned: &d.scanned}
	d.core, err = peer.NewDriver(peer.DriverConfig{
		Open: o.open, Transport: lazyTransport{d}, Host: h, Verifier: d.verifier, Logger: d.cfg.Logger.With("part", "core"),
		Boot: oci.BootTime,
	})
	return err
}

// store returns the loop's current store. The loop may reopen the store at any time.
func (d *Daemon) store(ctx context.Context) (s *store.Store, err error) {
	err = d.core.Query(ctx, func(*peer.Core) { s = d.home.store })
	return s, err
}

// tasks returns everything that runs while the peer runs.
func (d *Daemon) tasks() []Task {
	list := []Task{
		// The core, and what it needs of this machine.
		d.core,
		named("sweep", d.sweep),
		named("runtime", d.watchRuntime),
		named("secrets", d.vault.Run),
		named("images", d.collectImages),
		named("copies of images", d.replicateImages),
		named("registries", d.watchRegistries),
		named("volumes", d.volumes.Run),
		// Running pods.
		named("exits", d.watchExits),
		named("disk limits", d.limitDisks),
		d.prober(),
		// Other machines.
		d.transport,
		d.membership,
		named("trust", d.followTrust),
		named("view", d.rotateView),
		named("addresses", d.watchAddresses),
		named("address", d.followAddress),
		// The machine's network.
		d.follower,
		d.tunnels,
		named("network repair", d.network.Run),
		named(d.translator.String(), d.runTranslator),
		named(d.names.String(), d.serveNames),
		// Commands and requests of members.
		named("local API", d.serveCommands),
		named("members' API", d.serveMembers),
		named("readiness", d.reportReady),
		named("upgrade", d.upgrader.Run),
		// Disk and memory.
		&scrubber{d.cfg.Logger.With("part", "store"), d.store},
		named("withdrawal", d.withdrawWhileDiskFails),
		named("unused memory", trimMemory),
	}
	if d.containerd != nil {
		list = append(list, d.containerd)
	}
	return list
}

// Run runs all tasks until the context ends, a task fails, or the machine is removed from the cluster. A
// removal also ends the machine's pods.
func (d *Daemon) Run(ctx context.Context) error {
	group, running := errgroup.WithContext(ctx)
	for _, t := range d.tasks() {
		group.Go(func() error {
			if err := t.Run(running); err != nil && running.Err() == nil {
				return fmt.Errorf("%s: %w", t, err)
			}
			return nil
		})
	}
	err := group.Wait()
	if why, removed := removal(err); removed {
		err = retired(why, d.retire(ctx))
	}
	return errors.Join(err, d.follower.Close(), d.network.Close(), d.home.store.Close(), d.stopPods(ctx), d.runtime.Close())
}

// stopPods stops the pods if the machine is going down. systemd would send them SIGTERM, after the network has gone.
func (d *Daemon) stopPods(ctx context.Context) error {
	if d.cfg.Shutdown == nil {
		return nil
	}
	limit := d.cfg.Shutdown()
	if limit == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()
	return d.runtime.Shutdown(ctx)
}

// lazyTransport allows the loop to be built before the transport that feeds it.
type lazyTransport struct{ d *Daemon }

func (l lazyTransport) Send(to crdt.MachineID, frame []byte) error {
	return l.d.transport.Send(to, frame)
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
	return server.Config{
		Driver: d.core, Runtime: serverRuntime{d.runtime, d.runtime.Images(), d.neededImages}, Network: serverNetwork{d}, Members: d.transport,
		Key: d.home.key, Addresses: d.joinAddresses, Logger: d.cfg.Logger.With("part", "api"), Programs: d.programs,
		Releases: d.cfg.releases(), Backup: d.backup, Vault: d.vault, Volumes: d.volumes,
	}
}

// joinAddresses returns where newcomers can reach this machine, as "host:port", best first. It waits until
// gossip knows the addresses.
func (d *Daemon) joinAddresses(ctx context.Context) ([]string, error) {
	if !wake.On(ctx, d.membership.Ready()) {
		return nil, ctx.Err()
	}
	addrs, err := d.membership.JoinAddrs()
	if err != nil {
		return nil, err
	}
	var list []string
	for _, a := range addrs {
		if !d.facts.cluster.Contains(a) { // only members have a route there
			list = append(list, netip.AddrPortFrom(a, d.cfg.StreamPort).String())
		}
	}
	return list, nil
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
