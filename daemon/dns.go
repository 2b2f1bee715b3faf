package daemon

import (
	"context"
	"path/filepath"
	"time"

	"starling.dev/starling/host"
	"starling.dev/starling/internal/wake"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/clat"
	"starling.dev/starling/netstack/dns"
)

// buildNames creates the DNS server for this machine's pods.
func (d *Daemon) buildNames(context.Context) (err error) {
	own := netstack.MachineAddress(d.facts.own)
	forwarder := dns.NewForwarder(own, append([]string{filepath.Join(d.cfg.Data, resolvers)}, dns.MachineFiles()...)...)
	d.names, err = dns.New(dns.Config{
		Address: own, Cluster: d.facts.cluster, NAT64: clat.DefaultPrefix, Directory: d.follower.Directory(),
		Upstream: forwarder.Ask, Search: forwarder.Search, PodNamespace: d.network.NamespacePath,
		Translated: func(mode string) bool { return mode == host.IPv4CLAT },
		Log:        d.cfg.Logger.With("part", "names"),
	})
	return err
}

// resolvers is a file in the data directory. If it exists, it replaces the machine's resolv.conf.
const resolvers = "resolv.conf"

// namesAgain is the pause before the DNS server retries a port that another program uses.
const namesAgain = 5 * time.Second

// serveNames runs the DNS server until the context ends. While its port is taken, the machine's pods run
// without names, and a warning is logged.
func (d *Daemon) serveNames(ctx context.Context) error {
	wake.On(ctx, d.follower.Loaded()) // until then, every query would fail
	for {
		err := d.names.Run(ctx)
		if ctx.Err() != nil {
			return nil
		}
		d.cfg.Logger.Warn("pods on this machine have no DNS; find the program that uses the port with `ss -lnp 'sport = :53'`",
			"error", err, "again", namesAgain)
		if !wake.After(ctx, namesAgain) {
			return nil
		}
	}
}
