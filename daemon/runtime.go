package daemon

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"starling.dev/starling/api"
	"starling.dev/starling/daemon/network"
	"starling.dev/starling/feature/auth/podsocket"
	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/feature/containers/kernel"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/containers/probes"
	"starling.dev/starling/feature/containers/sleep"
	"starling.dev/starling/feature/telemetry/history"
	"starling.dev/starling/feature/telemetry/usage"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/netstack"
	"starling.dev/starling/peer"
)

// buildRuntime uses the system's containerd if there is one, or else one that this peer supervises.
func (d *Daemon) buildRuntime(ctx context.Context) error {
	log := d.cfg.Logger.With("part", "containers")
	socket, err := d.chooseContainerd(ctx)
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find the peer's own program: %w", err)
	}
	podMemory, err := kernel.MemoryForPods(d.cfg.Memory)
	if err != nil {
		return err
	}

	d.apparmor = kernel.NewAppArmorLoader(log)
	d.apparmor.Profile() // so that the log and `peer doctor` know of a failure before the first container

	d.podSockets, d.logs = d.newPodSockets(), d.newLogStore()
	cfg := oci.Config{
		Logger: log, Socket: socket, Namespace: d.cfg.Namespace, StateDir: filepath.Join(d.cfg.Data, "pods"),
		LoggerPath: self, APISockets: d.podSockets, AppArmorProfile: d.apparmor.Profile,
		BeginLogs: d.logs.Begin, LogOpened: d.logs.Opened, KeepLogs: d.logs.Keep,
		Sources: imagestore.Sources{
			PlainHTTP: d.cfg.Registries, Login: d.secrets.Login, Settings: d.puller.RegistrySettings,
			Loaded: d.puller.ImageLoaded, Members: d.mesh.ImageMembers, Untrusted: d.mesh.IsMember,
		},
		BeforeStop: d.follower.Drain, CheckMount: d.shares.Check, CDIDirs: kernel.CDIDirs(d.cfg.Data),
		Memory: podMemory, NoMemoryCgroup: !kernel.HasMemoryCgroup(os.DirFS(kernel.CgroupRoot)),
	}
	if d.names != nil { // a peer that only cleans up has neither names nor sites
		cfg.NamesSocket, cfg.AwaitRequests = d.names.Socket(), d.follower.Requests.Await
		cfg.KeepServing = d.follower.KeepServing
	}
	if !d.cfg.SeparateShims {
		cfg.ShimGroup = d.pods.ShimGroup
	}
	d.runtime, err = oci.New(cfg)
	if err != nil {
		return err
	}
	d.facts.RuntimeVersion, d.facts.CDIDirs = d.runtime.Version, cfg.CDIDirs
	d.leases, err = oci.NewLeases(oci.LeaseConfig{Logger: log, Namespace: d.cfg.Namespace, GuardPath: self})
	return err
}

// newPodSockets returns the sockets through which pods call the API. They use the core only once they run.
func (d *Daemon) newPodSockets() *podsocket.Sockets {
	query := func(ctx context.Context, do func(*peer.Core)) error { return d.core.Query(ctx, do) }

	return podsocket.New(podsocket.Config{
		Dir: filepath.Join(d.cfg.Data, "sockets"), Lookup: podsocket.LookupIn(query),
		Changed: func() <-chan struct{} { return d.core.Turned() },
		Logger:  d.cfg.Logger.With("part", "pods' API"),
	})
}

// newProberAndSleeper builds two tasks that need each other: a sleeping pod gets no probes, and a waking one waits for them.
func (d *Daemon) newProberAndSleeper() (prober *probes.Prober, sleeper *sleep.Sleeper) {
	prober = probes.New(probes.Config{
		Core: d.core, Dial: d.podDialer().DialQuietly, Exec: d.runtime.Exec, Condemn: d.runtime.Condemn,
		Runtime: d.facts.Runtime, Declared: d.runtime.Declared, Mask: d.masks().Of, Log: d.cfg.Logger.With("part", "probes"),
		Freezes: d.leases.Freezes, OpenPorts: d.podDialer().OpenPorts,
		Sleep: func(podID string, sidecars bool) probes.Sleep {
			state := sleeper.State(podID)
			return probes.Sleep{Unknown: !state.Found, Stopped: !state.Runs(sidecars), Wakes: state.Wakes}
		},
	})

	sleeper = sleep.New(sleep.Config{
		Core: d.core, Containers: oci.NewSuspender(d.runtime), Probe: prober.Passes, Log: d.cfg.Logger.With("part", "sleep"),
		Self: d.home.ID(), WakeAt: d.mesh.WakePod,
		Network: func(podID string) (namespace, link string) {
			return d.network.NamespacePath(podID), netstack.HostLink(d.cfg.Namespace, podID)
		},
	})
	return prober, sleeper
}

func (d *Daemon) newMeter() *usage.Meter {
	return usage.NewMeter(usage.Config{
		Core: d.core, Scope: d.cfg.Namespace, Data: d.cfg.Data, Uplink: d.network.Uplink, Traffic: network.Traffic(d.follower),
		Address:    d.facts.Address.Load,
		History:    history.New(filepath.Join(d.cfg.Data, history.Dir)),
		VolumeSize: func(key api.Key, version string) (int64, error) { return volumes.Used(d.volumes, key, version) },
	})
}
