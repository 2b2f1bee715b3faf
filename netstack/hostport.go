package netstack

import (
	"fmt"
	"net/netip"
	"strings"
)

// HostPort is a port of the machine that forwards to a pod.
type HostPort struct {
	Host uint16     // on the machine
	Pod  netip.Addr // the pod's IPv6 address
	IPv4 netip.Addr // the pod's IPv4 address on this machine; zero if it has none
	Port uint16     // the port that the pod listens on
	// Remote is true if the pod is on another machine. IPv4 is then the NAT64's address for [MachineStandIn].
	Remote bool
	// InRange is true for a port of a range. Those don't answer at the loopback addresses, where each would need sockets.
	InRange bool
	// Only is the port's protocol, or "" if it has both TCP and UDP.
	Only string
	// PassesFirewall is true if the machine's input rules don't apply to the port.
	PassesFirewall bool
	// LooksLocal is true if a Remote pod sees clients under the machine's address, in place of its [VisitorAddress].
	LooksLocal bool
}

// Protocols returns the protocols that the port is open for.
func (p HostPort) Protocols() []string {
	if p.Only != "" {
		return []string{p.Only}
	}
	return []string{ProtocolTCP, ProtocolUDP}
}

// String prints "host port 80 to [fd00::1]:8080 and 10.63.0.7:8080".
func (p HostPort) String() string {
	s := fmt.Sprintf("host port %d to %s", p.Host, netip.AddrPortFrom(p.Pod, p.Port))
	if p.IPv4.IsValid() {
		s += " and " + netip.AddrPortFrom(p.IPv4, p.Port).String()
	}
	if p.Remote {
		s += " on another machine"
	}
	if p.Only != "" {
		s += ", for " + p.Only
	}
	if p.PassesFirewall {
		s += ", past the firewall"
	}
	if p.Remote && p.LooksLocal {
		s += ", from this machine's address"
	}
	return s
}

// Front is a port of a load balancer's IPv4 address that this machine may answer for. To is the
// address behind the NAT64 that the port forwards to. The NAT64 translates it to the load
// balancer's stand-in (see StandIn).
type Front struct {
	At       netip.AddrPort
	Protocol string // tcp | udp
	To       netip.Addr
}

// String prints "IPv4 for 192.0.2.16 . tcp . 80 to 10.62.64.9".
func (f Front) String() string {
	return fmt.Sprintf("IPv4 for %s . %s . %d to %s", f.At.Addr(), f.Protocol, f.At.Port(), f.To)
}

// Entrances are all ports of the machine that forward to another address.
type Entrances struct {
	Ports  []HostPort // each number once
	Fronts []Front    // each address, protocol and port once
}

// String prints one line per port, and nothing if there are no ports.
func (e Entrances) String() string {
	var b strings.Builder
	for _, p := range e.Ports {
		b.WriteString(p.String() + "\n")
	}
	for _, f := range e.Fronts {
		b.WriteString(f.String() + "\n")
	}
	return b.String()
}

// StandInPrefix holds the stand-ins: IPv6 addresses that represent the IPv4 addresses of load
// balancers inside a machine. They are on no link.
var StandInPrefix = netip.MustParsePrefix("64:ff9b:1:2::/96")

// StandIn returns the IPv6 address by which services know a load balancer's IPv4 address.
func StandIn(a netip.Addr) netip.Addr {
	b, four := StandInPrefix.Addr().As16(), a.As4()
	copy(b[12:], four[:])
	return netip.AddrFrom16(b)
}

// MachineStandIn represents the machine's own IPv4 addresses, for ports that lead to other machines.
var MachineStandIn = StandIn(netip.IPv4Unspecified())
