package netstack

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// RouteProtocol marks our routes in the kernel: 'S'. Routes with another mark are never changed.
const RouteProtocol = 83

// Plan is the desired state of our objects in one network namespace, in the order in which it is
// applied. The table comes first, so that nothing is forwarded without the firewall.
type Plan struct {
	Table     *Table
	Links     []Link
	Sysctls   []Sysctl
	Addresses []Address
	Routes    []Route
	// Neighbours are written after the links: a link forgets them when it goes down.
	Neighbours []Neighbour
	Proxies    []Proxy
}

// Link is a network interface. It is always up.
type Link struct {
	Name  string
	MTU   int    // 0 keeps the MTU
	Alias string // empty keeps the alias
	MAC   MAC    // zero keeps the address
	// Master is the bridge that the link is a port of. Empty keeps the master.
	Master string
	// Parent is the machine's link that this one is a macvlan of; empty if it is no macvlan.
	Parent string
}

// MAC is a link-layer address.
type MAC [6]byte

// String prints "02:00:5e:10:00:00".
func (m MAC) String() string { return net.HardwareAddr(m[:]).String() }

// Neighbour is a permanent entry of the neighbour table. It makes neighbour discovery unnecessary.
type Neighbour struct {
	Link    string
	Address netip.Addr
	MAC     MAC
}

// Sysctl is a kernel setting below /proc/sys.
type Sysctl struct {
	Key   string // "net/ipv6/conf/all/forwarding"
	Value string
}

// Address is an address on a link. It is usable at once, without duplicate address detection.
type Address struct {
	Link   string
	Prefix netip.Prefix
}

// Route is a route of ours in the main table.
type Route struct {
	Prefix netip.Prefix
	// Via is the next hop; the zero Addr for a destination on the link. An IPv4 route may have an
	// IPv6 next hop (RFC 8950).
	Via  netip.Addr
	Link string // empty: unreachable
	// Local reports whether the machine accepts packets to the prefix as its own.
	Local bool
	// Source is the source address of the machine's own packets. The zero Addr leaves the choice to
	// the kernel.
	Source netip.Addr
	MTU    int // 0: that of the link
}

// Unreachable reports whether the route refuses the packets that match it.
func (r Route) Unreachable() bool { return r.Link == "" }

// Proxy is an address that the machine answers neighbour discovery for on a link, because it
// forwards packets to it.
type Proxy struct {
	Link    string
	Address netip.Addr
}

// String prints "proxy 2001:db8::1 dev eth0".
func (p Proxy) String() string { return fmt.Sprintf("proxy %s dev %s", p.Address, p.Link) }

// String prints "link eth0 mtu 1500 up". The line of a bridge port ends in "master br0 up", and
// that of a macvlan in "macvlan of eth1 up".
func (l Link) String() string {
	s := "link " + l.Name
	if l.MTU != 0 {
		s += " mtu " + strconv.Itoa(l.MTU)
	}
	if l.MAC != (MAC{}) {
		s += " mac " + l.MAC.String()
	}
	if l.Alias != "" {
		s += " alias " + l.Alias
	}
	if l.Master != "" {
		s += " master " + l.Master
	}
	if l.Parent != "" {
		s += " macvlan of " + l.Parent
	}
	return s + " up"
}

// String prints "sysctl net.ipv6.conf.all.forwarding=1".
func (s Sysctl) String() string { return "sysctl " + s.Setting() }

// Setting returns the argument for sysctl(8): "net.ipv6.conf.all.forwarding=1".
func (s Sysctl) Setting() string { return dotted(s.Key) + "=" + s.Value }

// dotted writes a key as sysctl(8) does. A dot inside a link's name becomes a slash.
func dotted(key string) string {
	return strings.NewReplacer("/", ".", ".", "/").Replace(key)
}

// String prints "address fd00::1/128 dev lo".
func (a Address) String() string {
	return fmt.Sprintf("address %s dev %s", a.Prefix, a.Link)
}

// String prints "route fd00::/96 via fe80::1 dev eth0".
func (r Route) String() string {
	if r.Unreachable() {
		return "route unreachable " + r.Prefix.String()
	}
	s := "route " + r.Prefix.String()
	if r.Local {
		s = "route local " + r.Prefix.String()
	}
	switch {
	case !r.Via.IsValid():
	case r.Via.Is6() && r.Prefix.Addr().Is4():
		s += " via inet6 " + r.Via.String()
	default:
		s += " via " + r.Via.String()
	}
	s += " dev " + r.Link
	if r.Source.IsValid() {
		s += " src " + r.Source.String()
	}
	if r.MTU != 0 {
		s += " mtu " + strconv.Itoa(r.MTU)
	}
	return s
}

// String prints "neighbour fe80::1 mac 02:00:5e:10:00:00 dev eth0".
func (n Neighbour) String() string {
	return fmt.Sprintf("neighbour %s mac %s dev %s", n.Address, n.MAC, n.Link)
}

// Lines returns one line per object.
func (p Plan) Lines() []string {
	var lines []string
	if p.Table != nil {
		lines = p.Table.lines()
	}
	lines = appendLines(lines, p.Links)
	lines = appendLines(lines, p.Sysctls)
	lines = appendLines(lines, p.Addresses)
	lines = appendLines(lines, p.Routes)
	lines = appendLines(lines, p.Neighbours)
	return appendLines(lines, p.Proxies)
}

func appendLines[T fmt.Stringer](lines []string, things []T) []string {
	for _, t := range things {
		lines = append(lines, t.String())
	}
	return lines
}

// String prints the plan, one line per object.
func (p Plan) String() string {
	return strings.Join(p.Lines(), "\n") + "\n"
}
