package netstack

import (
	"fmt"
	"net/netip"
)

// Values of PodNetwork.IPv4.
const (
	IPv4Masquerade = "masquerade"
	IPv4CLAT       = "clat"
	IPv4None       = "none"
)

// PodNetwork is the desired network of one pod.
type PodNetwork struct {
	ID      string
	Name    string
	Address netip.Addr // the pod's one IPv6 address
	IPv4    string     // one of the IPv4 constants
	// IPv4Names makes the pod's relay serve [Aliases].
	IPv4Names bool
	// Alias is the pod's IPv4 alias, or zero. It replaces the address of IPv4Masquerade.
	Alias netip.Addr
	// HostPorts are the ports of the machine that lead to the pod.
	HostPorts []PodPort
	// Interfaces are the pod's additional links, sorted by name. The machine finds out whether each
	// is attached to a bridge, and the MTU.
	Interfaces []Interface
}

// PodPort is a port of the machine that leads to a port of a pod.
type PodPort struct {
	Name      string
	Host, Pod uint16
}

// LinkMissing is the error for an interface of a pod whose link on the machine is missing or
// unusable.
type LinkMissing struct {
	Interface, Link string
	Why             string // "there is no such link"
}

// Error names the interface, the link and the problem.
func (e *LinkMissing) Error() string {
	return fmt.Sprintf("interface %s attaches to %s: %s", e.Interface, e.Link, e.Why)
}

// RoutePlan is the desired state of the machine's part of the cluster network.
type RoutePlan struct {
	Own     netip.Prefix   // this machine's /96
	Routes  []MachineRoute // sorted by Prefix
	Tunnels []TunnelPeer   // the machines that are reached through tunnels
}

// MachineRoute sends a prefix (a machine's /96, or one moved pod's /128) to a machine.
type MachineRoute struct {
	Prefix  netip.Prefix
	Machine string
	Via     netip.Addr // the machine's address on the LAN
	Tunnel  bool       // through a tunnel to the machine instead
	// Optional says that the machine may lie about its address. It is then no error if the route can't be set.
	Optional bool
}

// TunnelEnd is one end of the tunnels between machines.
type TunnelEnd struct {
	Key    string // public key in base64
	Port   uint16
	Device string // kernel | process
	MTU    int
	Proof  string // shows that the machine has the private key; optional
}

// TunnelPeer is another machine and the prefixes behind it.
type TunnelPeer struct {
	Machine  string
	Address  netip.Addr // on the LAN
	Prefixes []netip.Prefix
	TunnelEnd
}
