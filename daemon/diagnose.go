package daemon

import (
	"context"
	"path/filepath"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/machine"
	"starling.dev/starling/daemon/network"
	"starling.dev/starling/daemon/server"
	"starling.dev/starling/feature/alerts"
	"starling.dev/starling/feature/containers/pressure"
	"starling.dev/starling/feature/containers/sleep"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/feature/diagnose/facts"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/feature/telemetry/history"
	machinekind "starling.dev/starling/kinds/machine"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/gossip"
)

// Examine reports problems on this machine that would keep a peer from working. It is used when no peer runs.
func Examine(ctx context.Context) (*apiv1.DoctorResponse, error) {
	data := facts.DataDir{Path: DefaultData, Cloned: CheckClone(Config{})}
	if room, err := pressure.RoomIn(filepath.Dir(DefaultData)); err == nil {
		data.Lacks = room.Lacks(false)
	}
	return facts.Examine(ctx, data)
}

// newCollectors returns the sources of this machine's checks.
func (d *Daemon) newCollectors() facts.Collectors {
	directory := d.follower.Directory()
	containers := &facts.Containers{
		Core: d.core, Runtime: d.runtime, Namespace: d.cfg.Namespace, Data: d.data, Masks: d.masks(),
		Directory: directory, Cluster: d.facts.Cluster, Log: d.cfg.Logger,
	}
	faults := func() facts.Faults { return facts.Faults(d.pressure.Faults()) }

	return facts.Collectors{
		Containers: containers,
		Storage:    &facts.Storage{Core: d.core, Containers: containers, Volumes: d.volumes, Shares: d.shares},
		Traffic: &facts.Traffic{
			Proxy: d.follower, Names: d.names, ResolvConf: filepath.Join(d.cfg.Data, resolvers),
			Directory: directory, Containers: containers, Self: d.name,
		},
		Network: &facts.Network{
			Kernel: d.network, Holder: d.follower.Holder(), Directory: directory, Cluster: d.facts.Cluster, Self: d.name,
			FailedConnections: d.follower.FailedConnections, Pod: d.pods.ByID, Proxy: d.follower,
			Awake: func(podID string) bool { return d.sleeper.State(podID).Phase == sleep.Awake },
		},
		Links: &facts.Links{
			Self: d.home.ID(), GossipPort: d.cfg.GossipPort, StreamPort: d.cfg.StreamPort, Trust: d.verifier.Snapshot,
			Transport: d.mesh.Transport, Paths: d.mesh.Paths(), Membership: d.mesh.Membership,
			Tunnels: d.tunnels, TunnelName: d.tunnelPaths.NameOf, ReturnRoom: machine.ReturnRoom,
			Elsewhere: func(m gossip.Member) bool { return gossip.Elsewhere(d.mesh.Membership, m) },
		},
		Usage: &facts.Usage{Meter: d.meter, HistoryDir: filepath.Join(d.cfg.Data, history.Dir)},

		Firewall:  &facts.Firewall{Core: d.core, Kernel: d.network, Address: d.facts.Address.Load},
		Deadlines: &facts.Deadlines{Core: d.core, Volumes: d.volumes, LastUse: d.mesh.TokenUses.Last},

		Faults:   facts.FaultCheck(faults, d.pressure.Changed(), d.containerd != nil),
		Sleep:    sleepCheck(d.sleeper),
		Ports:    d.relays.Check(),
		Advice:   d.advisor.Findings,
		Updates:  d.updater.Findings,
		Shipping: d.shipper.Findings,
		Metrics:  func(ctx context.Context) ([]finding.Finding, error) { return d.metrics.Findings(ctx) }, // the port is built later
	}
}

func (d *Daemon) newDoctor(links *facts.Links) *facts.Doctor {
	ports := &facts.Ports{
		GossipPort: d.cfg.GossipPort, StreamPort: d.cfg.StreamPort, Tunnels: d.tunnels, Directory: d.follower.Directory(),
		Self: d.name, Address: d.facts.Address.Load, PodPrefix: d.facts.PodPrefix, Open: d.follower.OpenPorts, CheckSync: checkSync,
		Guards:  func() bool { return network.HasGuardedPorts(d.follower) },
		Metrics: func() machinekind.Metrics { return d.metrics.Settings() }, // the port is built later
	}
	return &facts.Doctor{Kernel: d.network, Ports: ports, Links: links, Proxy: d.follower, AppArmor: d.apparmor, Names: d.names}
}

// newAlertSender returns the sender of alerts. It uses the daemon's parts only once the core runs.
func (d *Daemon) newAlertSender() *alerts.Sender {
	return alerts.New(alerts.Config{
		Cluster: d.home.Log.Cluster().String(), Secret: d.secrets.Value, Now: time.Now,
		Stored: func(ctx context.Context, key api.Key) (s alerts.Stored, err error) {
			err = d.core.Query(ctx, func(c *peer.Core) { s = alerts.StoredIn(c, key) })
			return s, err
		},
		Survey: func(ctx context.Context, namespace string) (explain.Survey, error) {
			return server.Survey(ctx, d.api, namespace)
		},
	})
}

func sleepCheck(s *sleep.Sleeper) observe.Check {
	check := observe.NewCheck("the sleep of pods", 0, s.Findings)
	check.Changed = s.Changed()
	return check
}
