package daemon

import (
	"context"

	"starling.dev/starling/daemon/home"
	"starling.dev/starling/daemon/machine"
	"starling.dev/starling/daemon/placed"
	"starling.dev/starling/daemon/server"
	"starling.dev/starling/feature/alerts"
	"starling.dev/starling/feature/containers/datadir"
	"starling.dev/starling/feature/containers/images"
	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/feature/containers/kernel"
	"starling.dev/starling/feature/containers/pressure"
	"starling.dev/starling/internal/gcpace"
	"starling.dev/starling/peer/sources"
	"starling.dev/starling/peer/store"
)

// Task is one goroutine of a peer. Constructors start nothing; Run blocks until its context ends.
type Task interface {
	Run(ctx context.Context) error
	String() string
}

// task is a function with a name.
type task struct {
	name string
	run  func(context.Context) error
}

func named(name string, run func(context.Context) error) Task { return task{name, run} }

func (t task) Run(ctx context.Context) error { return t.run(ctx) }
func (t task) String() string                { return t.name }

// coreTasks returns the core, and the tasks that look after its disk and memory.
func (d *Daemon) coreTasks() []Task {
	alerts := alerts.Unsaved{Core: d.core, Sender: d.alerts, Present: d.mesh.Transport.Present, Observe: d.mesh.Observe, Log: d.cfg.Logger}
	withdrawer := &machine.Withdrawer{
		Data: d.cfg.Data, Store: d.cfg.home().StoreDir(), Core: d.core, Transport: d.mesh.Transport, Volumes: d.volumes,
		Faults: d.pressure.Faults, Log: d.cfg.Logger,
		WhileUnsaved: alerts.Run,
	}
	current := func(ctx context.Context) (*store.Store, error) { return d.home.CurrentStore(ctx, d.core) }

	return []Task{
		d.core,
		named("secrets", d.vault.Run),
		&home.Scrubber{Log: d.cfg.Logger.With("part", "store"), Store: current},
		named("withdrawal", withdrawer.Run),
		named("unused memory", manageMemory),
	}
}

func manageMemory(ctx context.Context) error {
	gcpace.Pace()
	gcpace.Trim(ctx)
	return nil
}

// containerTasks returns the tasks that start or end containers, or record their exits.
func (d *Daemon) containerTasks() []Task {
	exits := &placed.ExitWatcher{Core: d.core, Runtime: d.runtime, Pods: &d.pods, Masks: d.masks(), Meter: d.meter}
	limiter := pressure.NewLimiter(pressure.LimiterConfig{Limit: d.runtime.LimitDisks, Log: d.cfg.Logger})

	tasks := []Task{named("exits", exits.Run), named("disk limits", limiter.Run), d.prober, d.sleeper, d.relays}
	if !d.cfg.NoStallKill {
		tasks = append(tasks, named("memory stalls", d.runtime.EndStalls))
	}
	return tasks
}

// podTasks returns the other tasks for containers, and for their images and volumes.
func (d *Daemon) podTasks() []Task {
	log, stored := d.cfg.Logger, d.runtime.Images()
	sweep := &placed.Sweeper{
		Core: d.core, Runtime: d.runtime, Data: datadir.Of(d.cfg.Namespace), Volumes: d.volumes, Network: d.network,
		Shares: d.shares, Scanned: &d.scanned, Log: log,
	}
	collector := images.NewCollector(images.CollectorConfig{
		Store: stored, Needed: images.WithStandby(d.pods.NeededImages, d.puller.StandbyImages), Log: log,
	})
	standby := images.NewStandby(images.StandbyConfig{
		Store: images.Store{Images: stored, Puller: &d.puller, Needed: d.pods.NeededImagesExcept}, Wanted: d.puller.StandbyImages,
		Turned: d.core.Turned, Log: log,
	})
	replicator := images.NewReplicator(images.ReplicatorConfig{
		Store: stored, Needed: d.pods.NeededImages, Members: d.mesh.ImageMembers, Log: log,
	})

	list := []Task{
		named("sweep", sweep.Run),
		named("runtime", d.pressure.Run),
		named("images", collector.Run),
		named("copies of images", replicator.Run),
		named("images in advance", standby.Run),
		named("settings", sources.SettingsWatcher{Core: d.core, List: []sources.Setting{d.puller.Setting(), shippingSetting(d.shipper)}}.Run),
		named("log shipping", d.shipper.Run),
		named("volumes", d.volumes.Run),
		named("history of volumes", d.volumes.RunHistory),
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
		d.mesh.Transport,
		d.mesh.Membership,
		named("trust", d.mesh.FollowTrust),
		named("address book", d.mesh.FollowAddresses),
		named("calls of newcomers", d.mesh.Calls.Run),
		named("view", d.mesh.RotateView),
		named("lost machines", d.mesh.GiveUpEarly),
		named("silent homes", d.mesh.KnockOnHomes),
		named("join", d.floor.Run),
		named("addresses", d.inventory.WatchAddresses),
		named("address", d.inventory.FollowAddress),
		named("devices", d.inventory.FollowDevices),
		d.follower,
		d.tunnels,
		named("carried tunnels", d.tunnelPaths.Serve),
		named("network repair", d.network.Run),
		named(d.nat64.Translator.String(), d.nat64.Run),
		named("names", d.names.Run),
	}
}

// apiTasks returns the tasks for commands, and for the requests of members.
func (d *Daemon) apiTasks() []Task {
	store := d.runtime.Images()
	s := newSockets(socketsConfig{
		Path: d.cfg.Socket, Members: d.mesh.Transport.APIListener, Users: d.mesh.Door, Pods: d.podSockets,
		ForRoot:  socketHandlers{Calls: d.api.Handler(), Registry: store.Registry()},
		ForRoles: socketHandlers{Calls: server.UserHandler(d.api), Registry: server.GuardRegistry(d.api, store.Registry())},
		ForMachines: socketHandlers{
			Calls:    d.api.ForMembers().Handler(),
			Registry: byRank(d.verifier.Snapshot, store.ForMembers(), imagestore.ForUntrusted(store)),
		},
		Core: d.core, Gossiping: d.mesh.Membership.Ready(), Ready: d.cfg.Ready,
	})
	dog := watchdog{Set: d.cfg.Watchdog, Ready: s.Reported(), Log: d.cfg.Logger, Probe: d.core.Probe, IsStarved: kernel.IsStarved}

	return []Task{
		named("local API", s.ServeCommands),
		named("members' API", s.ServeMembers),
		named("users' API", s.ServeUsers),
		named("pods' sockets", d.podSockets.Run),
		named("pods' API", s.ServePods),
		named("readiness", s.ReportReady),
		named("watchdog", dog.Run),
		named("checks", d.api.RunChecks),
		named("advice", d.advisor.Run),
		named("updates", func(ctx context.Context) error { return d.updater.Run(ctx, d.core.Turned) }),
		named("one-off commands", func(ctx context.Context) error { return server.SweepOneOffs(ctx, d.api) }),
		named("forks", func(ctx context.Context) error { return server.ExpireForks(ctx, d.api) }),
		named("trials", func(ctx context.Context) error { return d.trials.Run(ctx, d.core.Turned) }),
		named("exemptions", func(ctx context.Context) error { return d.exemptions.Run(ctx, d.core.Turned) }),
		named("metrics", d.metrics.Run),
		named("upgrade", d.runUpgrader),
	}
}
