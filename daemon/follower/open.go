package follower

import "starling.dev/starling/netstack/linux"

// PoolFindings reports the addresses of pools that this machine can't answer for.
func (f *Follower) PoolFindings() []linux.Finding { return f.balancer.holder.Findings() }

// OpenPorts returns the TCP ports at which this machine serves sites, and whether it forwards connections from outside
// to pods of other machines.
func (f *Follower) OpenPorts() (sites []uint16, forwards bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.served) > 0 {
		sites = []uint16{httpPort, httpsPort}
	}
	for _, p := range f.host.entrances.Ports {
		forwards = forwards || p.Remote
	}
	return sites, forwards || len(f.pools) > 0
}
