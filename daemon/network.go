package daemon

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"

	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/home"
	"starling.dev/starling/daemon/machine"
	"starling.dev/starling/daemon/mesh"
	"starling.dev/starling/daemon/network"
	"starling.dev/starling/daemon/network/podnet"
	"starling.dev/starling/daemon/server"
	"starling.dev/starling/feature/containers/sleep"
	"starling.dev/starling/internal/claims"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/wireguard"
)

func (d *Daemon) buildNetwork(context.Context) (err error) {
	cluster, id := d.home.Log.Cluster(), d.home.ID()
	prefix := netstack.ClusterPrefix(cluster[:])
	d.facts = &machine.Facts{
		CPU: d.cfg.CPU, Memory: d.cfg.Memory, Version: d.cfg.Version, Cluster: prefix, Own: netstack.MachinePrefix(prefix, id[:]),
		CheckSync: checkSync,
	}
	d.network, err = linux.New(linux.Config{
		Mode: linux.Mode(d.home.Log.Genesis().Network), Cluster: prefix, Own: d.facts.Own, Scope: d.cfg.Namespace,
		Forwarding: filepath.Join(filepath.Dir(d.cfg.Socket), "forwarding"), // in /run, which is empty after a boot
		Repair:     d.repairNetwork, Again: d.pods.LookAtNetwork,
		Router: d.cfg.Router, NamesPort: claims.NamesPort, Log: d.cfg.Logger.With("part", "network"),
	})
	if err != nil {
		return fmt.Errorf("prepare the machine's network: %w", err)
	}
	d.syncPorts = newSyncPorts(d)
	d.nat64.Network = d.network
	d.facts.Delegated = linux.Mode(d.home.Log.Genesis().Network) == linux.Cloud
	d.facts.Networks = d.network.IPv4Networks
	if d.home.IsLAN() {
		d.facts.LAN = d.network.LANPrefix
	}
	if a := d.home.FirstAddress(d.cfg.Advertise); a.IsValid() {
		d.facts.Address.Store(&a)
	}
	return nil
}

// repairNetwork restores the parts of the machine's network that linux.Network doesn't manage.
func (d *Daemon) repairNetwork() error {
	d.inventory.CheckLAN(context.Background())
	d.inventory.CheckSync(context.Background())
	return errors.Join(d.syncPorts.Sync(), d.nat64.Translator.Repair(), d.tunnels.Repair(), d.follower.Repair(context.Background()))
}

// buildTunnels creates the machine's WireGuard device. It is off until the machine's lifecycle turns it on.
func (d *Daemon) buildTunnels(context.Context) error {
	if err := d.home.SetWireGuard(d.cfg.WireGuard); err != nil {
		return err
	}
	private, err := d.home.TunnelKey()
	if err != nil {
		return err
	}
	ports, err := d.home.TunnelPorts()
	if err != nil {
		return err
	}
	if d.cfg.WireGuardPort != 0 {
		ports = []uint16{d.cfg.WireGuardPort}
	}
	d.tunnels, err = wireguard.New(wireguard.Config{
		Port: ports[0], Spare: ports[1:],
		Private: private, Underlay: d.network.Underlay, Paths: &d.tunnelPaths, Log: d.cfg.Logger.With("part", "wireguard"),
	})
	return err
}

func (d *Daemon) buildMesh(name string) error {
	return d.mesh.Build(mesh.Config{
		Home: d.home, Name: name, Cluster: d.facts.Cluster, Verifier: d.verifier, Core: d.core, Logger: d.cfg.Logger,
		Bind: d.cfg.Bind, Advertise: d.cfg.Advertise, GossipPort: d.cfg.GossipPort, StreamPort: d.cfg.StreamPort,
		OnChange: d.follower.Nudge,
		OnLoss:   func(id crdt.MachineID) { network.Suspect(d.follower, id) },
		OnLink:   d.tunnelPaths.Changed,
		OnClone:  func(other netip.Addr) error { return home.MarkClone(d.cfg.home(), other) },
		Refused:  func(from string, err error) { server.NoteRefusal(d.api, from, err) },
	})
}

func (d *Daemon) podDialer() podnet.Dialer {
	return podnet.Dialer{
		Directory: d.follower.Directory(), NamespacePath: d.network.NamespacePath,
		KeepAwake: func(ctx context.Context, podID string) error { return d.sleeper.Keep(ctx, podID, sleep.Awake) },
	}
}
