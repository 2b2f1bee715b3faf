package sleep

import (
	"net/netip"

	"starling.dev/starling/netstack/ipv4/relay"
	"starling.dev/starling/netstack/linux"
)

// Listening returns the TCP ports at which the pod's programs accept connections from outside, sorted.
func (g *Gate) Listening() (ports []uint16, err error) {
	all, err := linux.ListeningTCP(g.namespace)
	return relay.Reachable(all), err
}

// Clients returns the addresses outside the pod that have an open connection to one of the ports, sorted.
func (g *Gate) Clients(ports []uint16) ([]netip.Addr, error) {
	return linux.Clients(g.namespace, ports)
}
