package network

import (
	"slices"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
)

// Holder returns the part that answers for the addresses of pools.
func (f *Follower) Holder() *linux.Holder { return f.balancer.holder }

// OpenPorts returns the TCP ports at which this machine serves sites, and whether it may have to forward connections from
// outside to pods of other machines. That holds for every published port, since its pod can move.
func (f *Follower) OpenPorts() (sites []uint16, forwards bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.served) > 0 {
		sites = []uint16{httpPort, httpsPort}
	}
	for _, o := range f.host.pods {
		forwards = forwards || o.Fields.Bool("spec.network.publish")
	}
	return sites, (forwards && len(f.machines) > 1) || len(f.pools) > 0
}

// HasGuardedPorts reports whether a host port of this machine obeys its firewall.
func HasGuardedPorts(f *Follower) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.ContainsFunc(f.host.entrances.Ports, func(p netstack.HostPort) bool { return !p.PassesFirewall })
}
