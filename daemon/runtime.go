package daemon

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/internal/sleep"
	"starling.dev/starling/internal/diagnose/checks"
	"starling.dev/starling/internal/machine/apparmor"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/oci"
	"starling.dev/starling/oci/imagestore"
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
	memory, err := podMemory(d.cfg)
	if err != nil {
		return err
	}

	d.apparmor = apparmor.NewLoader(log)
	d.apparmor.Profile() // so that the log and `peer doctor` know of a failure before the first container

	d.podSockets, d.logs = newPodSockets(d), newLogStore(d)
	cfg := oci.Config{
		Logger: log, Socket: socket, Namespace: d.cfg.Namespace, StateDir: filepath.Join(d.cfg.Data, "pods"),
		LoggerPath: self, APISockets: d.podSockets, AppArmorProfile: d.apparmor.Profile, LogOpened: d.logs.Opened, KeepLogs: d.logs.Keep,
		Sources: imagestore.Sources{
			PlainHTTP: d.cfg.Registries, Login: d.secrets.login, Settings: d.puller.registrySettings,
			Loaded: d.puller.imageLoaded, Members: d.mesh.imageMembers, Untrusted: d.mesh.isMember,
		},
		BeforeStop: d.follower.Drain, CheckMount: d.shares.Check, Memory: memory, NoMemoryCgroup: !hasMemoryCgroup(os.DirFS(cgroupRoot)),
	}
	if d.names != nil { // a peer that only cleans up has neither names nor sites
		cfg.NamesSocket, cfg.AwaitRequests = d.names.Socket(), d.follower.Requests.Await
	}
	d.runtime, err = oci.New(cfg)
	if err != nil {
		return err
	}
	d.facts.version = d.runtime.Version
	d.leases, err = oci.NewLeases(oci.LeaseConfig{Logger: log, Namespace: d.cfg.Namespace, GuardPath: self})
	return err
}

// serverRuntime adapts the runtime to the API server.
type serverRuntime struct {
	*oci.Runtime
	*imagestore.Store
	need    imagestore.Need
	sleeper *sleep.Sleeper
}

// serverNetwork adapts the machine's network to the API server.
type serverNetwork struct{ d *Daemon }

func (n serverNetwork) State(ctx context.Context) (string, error) {
	text, err := n.d.network.State(ctx)
	tunnels, failed := n.tunnelState(ctx)
	translated, lost := n.translationState()
	return text + translated + tunnels + n.d.follower.State(), errors.Join(err, failed, lost)
}

func (n serverNetwork) Findings(ctx context.Context) ([]*apiv1.Finding, error) {
	list, err := n.d.network.Doctor(ctx, n.ports())
	out := slices.Concat(n.d.mesh.cloneFindings(), n.d.mesh.withdrawalFindings(),
		networkFindings(list), cgroupFindings(os.DirFS(cgroupRoot)))
	for _, f := range list {
		if f.Sites {
			out = append(out, checks.NoSites("its firewall drops requests to port 80 or 443", "run `peer doctor --fix`"))
			break
		}
	}

	_, sites := n.d.follower.Health()
	out = append(out, siteFindings(sites)...)
	out = append(out, appArmorFindings(n.d.apparmor.Failed())...)
	return out, err
}

// dialTimeout bounds connecting to a port of a pod on this machine.
const dialTimeout = 5 * time.Second

// Dial connects to a port of a pod, and keeps the pod awake until the context ends.
func (n serverNetwork) Dial(ctx context.Context, podID string, port uint16) (net.Conn, error) {
	if err := n.d.sleeper.Keep(ctx, podID, sleep.Awake); err != nil {
		return nil, err
	}
	return n.dialQuietly(ctx, podID, port)
}

// dialQuietly connects to a port of a pod from inside, which is no traffic and wakes nothing.
func (n serverNetwork) dialQuietly(ctx context.Context, podID string, port uint16) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	return linux.Dial(ctx, n.d.network.NamespacePath(podID), port)
}

func (r serverRuntime) Discard(ctx context.Context, ref string) (imagestore.Image, error) {
	return r.Store.Discard(ctx, ref, r.need)
}

func (r serverRuntime) Prune(ctx context.Context) ([]imagestore.Image, error) {
	return r.Store.Collect(ctx, r.need, 0)
}
