package daemon

import (
	"context"

	"starling.dev/starling/daemon/internal/images"
	"starling.dev/starling/daemon/internal/pressure"
	"starling.dev/starling/internal/base/heap"
	"starling.dev/starling/internal/diagnose/mask"
	"starling.dev/starling/oci/datadir"
	"starling.dev/starling/store"
)

// coreTasks returns the core, and the tasks that look after its disk and memory.
func (d *Daemon) coreTasks() []Task {
	withdrawal := &withdrawer{
		data: d.cfg.Data, store: d.cfg.storeConfig().Dir, core: d.core, transport: d.mesh.transport, volumes: d.volumes,
		faults: d.pressure.Faults, log: d.cfg.Logger,
		whileUnsaved: func(ctx context.Context) { sendUnsavedAlerts(ctx, d) },
	}
	current := func(ctx context.Context) (*store.Store, error) { return d.home.currentStore(ctx, d.core) }

	return []Task{
		d.core,
		named("secrets", d.vault.Run),
		&scrubber{d.cfg.Logger.With("part", "store"), current},
		named("withdrawal", withdrawal.Run),
		named("unused memory", manageMemory),
	}
}

func manageMemory(ctx context.Context) error {
	heap.Pace()
	heap.Trim(ctx)
	return nil
}

// containerTasks returns the tasks that start or end containers, or record their exits.
func (d *Daemon) containerTasks() []Task {
	masks := mask.Source{Core: d.core, Value: d.secrets.stored}
	exits := &exitWatcher{core: d.core, runtime: d.runtime, leases: d.leases, placed: &d.placed, masks: masks, meter: d.meter}
	limiter := pressure.NewLimiter(pressure.LimiterConfig{Limit: d.runtime.LimitDisks, Log: d.cfg.Logger})

	return []Task{named("exits", exits.Run), named("disk limits", limiter.Run), d.prober, d.sleeper}
}

// podTasks returns the other tasks for containers, and for their images and volumes.
func (d *Daemon) podTasks() []Task {
	log, stored := d.cfg.Logger, d.runtime.Images()
	sweep := &sweeper{
		core: d.core, runtime: d.runtime, data: datadir.Of(d.cfg.Namespace), volumes: d.volumes, network: d.network,
		shares: d.shares, scanned: &d.scanned, log: log,
	}
	collector := images.NewCollector(images.CollectorConfig{Store: stored, Needed: d.placed.neededImages, Log: log})
	replicator := images.NewReplicator(images.ReplicatorConfig{
		Store: stored, Needed: d.placed.neededImages, Members: d.mesh.imageMembers, Log: log,
	})

	list := []Task{
		named("sweep", sweep.Run),
		named("runtime", d.pressure.Run),
		named("images", collector.Run),
		named("copies of images", replicator.Run),
		named("settings", settings{d.core, []setting{d.puller.settings(), shippingSettings(d.shipper)}}.Run),
		named("log shipping", d.shipper.Run),
		named("volumes", d.volumes.Run),
		named("usage", d.meter.Run),
	}
	if d.containerd != nil {
		list = append(list, d.containerd)
	}
	return list
}

// networkTasks returns the tasks for other machines, and for this machine's network.
func (d *Daemon) networkTasks() []Task {
	return []Task{
		d.mesh.transport,
		d.mesh.membership,
		named("trust", d.mesh.followTrust),
		named("address book", d.mesh.followAddresses),
		named("calls of newcomers", d.mesh.newcomers.calls.run),
		named("view", d.mesh.rotateView),
		named("addresses", d.inventory.watchAddresses),
		named("address", d.inventory.followAddress),
		d.follower,
		d.tunnels,
		named("carried tunnels", tunnelPaths{&d.mesh}.serve),
		named("network repair", d.network.Run),
		named(d.nat64.translator.String(), d.nat64.Run),
		named("names", d.names.Run),
	}
}

// apiTasks returns the tasks for commands, and for the requests of members.
func (d *Daemon) apiTasks() []Task {
	s := &sockets{
		path: d.cfg.Socket, ready: d.cfg.Ready, api: d.api, images: d.runtime.Images(), core: d.core,
		transport: d.mesh.transport, membership: d.mesh.membership, door: d.mesh.door, pods: d.podSockets,
		trust: d.verifier.Snapshot, listening: make(chan struct{}), reported: make(chan struct{}),
	}
	dog := watchdog{set: d.cfg.Watchdog, ready: s.reported, log: d.cfg.Logger, probe: d.core.Probe}

	return []Task{
		named("local API", s.serveCommands),
		named("members' API", s.serveMembers),
		named("users' API", s.serveUsers),
		named("pods' sockets", d.podSockets.Run),
		named("pods' API", s.servePods),
		named("readiness", s.reportReady),
		named("watchdog", dog.Run),
		named("checks", d.api.RunChecks),
		named("advice", d.advisor.Run),
		named("metrics", d.metrics.Run),
		named("upgrade", d.upgrader.Run),
	}
}
