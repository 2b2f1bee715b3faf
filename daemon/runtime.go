package daemon

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/host"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/oci"
	"starling.dev/starling/oci/imagestore"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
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
	d.runtime, err = oci.New(oci.Config{
		Logger: log, Socket: socket, Namespace: d.cfg.Namespace, StateDir: filepath.Join(d.cfg.Data, "pods"),
		LoggerPath: self,
		Sources: imagestore.Sources{
			PlainHTTP: d.cfg.Registries, Login: d.login, Settings: d.registrySettings, Loaded: d.imageLoaded, Members: d.imageMembers,
		},
		BeforeStop: d.follower.Drain, Memory: memory,
	})
	if err != nil {
		return err
	}
	d.facts.version = d.runtime.Version
	d.leases, err = oci.NewLeases(oci.LeaseConfig{Logger: log, Namespace: d.cfg.Namespace, GuardPath: self})
	return err
}

// watchExits reports containers that ended by themselves to the core.
func (d *Daemon) watchExits(ctx context.Context) error {
	return d.runtime.Watch(ctx, func(e host.Exit) {
		key, fields, ok := d.podByID(ctx, e.PodID)
		if !ok {
			return
		}
		e.Unleased = d.leases.Ended(e.PodID, e.At)
		if pod.Confidential(fields, fields) {
			e.LastLines = nil
		}
		failed, code, message := pod.AfterExit(pod.Restart(fields, e.Container), e)
		if !failed {
			d.core.Post(ctx, engine.Again{Key: key, ID: e.PodID, Step: "container"})
			return
		}
		d.core.Post(ctx, engine.Lost{Key: key, ID: e.PodID, Step: "container", At: e.At, Code: code, Message: message})
	})
}

// serverRuntime adapts the runtime to the API server.
type serverRuntime struct {
	*oci.Runtime
	*imagestore.Store
	need imagestore.Need
}

// serverNetwork adapts the machine's network to the API server.
type serverNetwork struct{ d *Daemon }

func (n serverNetwork) State(ctx context.Context) (string, error) {
	text, err := n.d.network.State(ctx)
	tunnels, failed := n.tunnelState()
	translated, lost := n.translationState()
	return text + translated + tunnels + n.d.follower.State(), errors.Join(err, failed, lost)
}

func (n serverNetwork) Findings(ctx context.Context) ([]*apiv1.Finding, error) {
	list, err := n.d.network.Doctor(ctx, n.d.ports())
	paths, unprobed := n.d.network.CheckPaths(n.d.machinesAlive())
	out := slices.Concat(n.d.cloneFindings(), n.d.withdrawalFindings(), n.unheard(),
		networkFindings(slices.Concat(list, paths, n.d.follower.PoolFindings())), cgroupFindings(os.DirFS(cgroupRoot)))
	found := n.d.facts.found()
	if found.runtime != "" {
		out = append(out, &apiv1.Finding{What: "container runtime", Rule: found.runtime, Remedy: "start containerd with `systemctl start containerd`"})
	}
	if found.disk != "" {
		out = append(out, &apiv1.Finding{What: "disk", Rule: found.disk, Remedy: "free some space there"})
	}
	return out, errors.Join(err, unprobed)
}

// dialTimeout bounds connecting to a port of a pod on this machine.
const dialTimeout = 5 * time.Second

func (n serverNetwork) Dial(ctx context.Context, podID string, port uint16) (net.Conn, error) {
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

// podByID returns the key of a pod, and its spec and status, if the core knows the pod.
func (d *Daemon) podByID(ctx context.Context, id string) (key api.Key, fields api.Fields, ok bool) {
	err := d.core.Query(ctx, func(c *peer.Core) {
		if seen, ok := c.ByID(id); ok {
			key, fields = seen.Key, seen.Fields.Clone()
			maps.Copy(fields, seen.Status())
		}
	})
	return key, fields, err == nil && key.Name != ""
}
