package daemon

import (
	"context"
	"net/netip"
	"path/filepath"

	"starling.dev/starling/internal/claims"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/dns"
	"starling.dev/starling/netstack/dns/standby"
	"starling.dev/starling/netstack/ipv4/clat"
)

const (
	dnsPort = 53
	// resolvers is a file in the data directory. If it exists, it replaces the machine's resolv.conf.
	resolvers = "resolv.conf"
)

// buildNames creates the DNS server for this machine's pods.
func (d *Daemon) buildNames(context.Context) error {
	log := d.cfg.Logger.With("part", "names")
	socket, err := d.data.NamesSocket()
	if err != nil {
		log.Warn("pods on this machine will have no DNS while the peer is away", "error", err)
	}

	d.names, err = standby.NewPrimary(standby.Config{
		Settings: standby.Settings{
			Address: netip.AddrPortFrom(netstack.MachineAddress(d.facts.Own), dnsPort), Cluster: d.facts.Cluster, NAT64: clat.DefaultPrefix,
			Resolvers: append([]string{filepath.Join(d.cfg.Data, resolvers)}, dns.MachineFiles()...), API: d.cfg.Socket,
		},
		ListenPort: claims.NamesPort, OpenFence: d.follower.OpenFence,
		Socket: socket, Directory: d.follower.Directory(), Loaded: d.follower.Loaded(), PodNamespace: d.network.NamespacePath, Log: log,
	})
	return err
}
