package sleep

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack/ipv4/relay"
	"starling.dev/starling/netstack/linux"
)

// Listening returns the TCP ports at which the pod's programs accept connections from outside, sorted. A port for IPv4 alone
// counts only while the pod's relay runs.
func (g *Gate) Listening() (ports []uint16, err error) {
	all, err := linux.ListeningTCP(g.namespace)
	relayed := slices.ContainsFunc(all, func(l linux.Listener) bool { return l.At == relay.At })

	for _, l := range all {
		if a := l.At.Addr(); !a.IsLoopback() && (a.Is6() || relayed) {
			ports = append(ports, l.At.Port())
		}
	}
	slices.Sort(ports)
	return slices.Compact(ports), err
}

// Clients returns the addresses outside the pod that have an open connection to one of the ports, sorted.
func (g *Gate) Clients(ports []uint16) (clients []netip.Addr, err error) {
	var sockets []*netlink.Socket
	err = linux.Within(g.namespace, func() error {
		four, no4 := netlink.SocketDiagTCP(unix.AF_INET)
		six, no6 := netlink.SocketDiagTCP(unix.AF_INET6)
		sockets = append(four, six...)
		return errors.Join(no4, no6)
	})
	if err != nil {
		return nil, fmt.Errorf("list the pod's connections, which needs the kernel module tcp_diag: %w", err)
	}

	for _, s := range sockets {
		remote, _ := netip.AddrFromSlice(s.ID.Destination)
		isInside := s.ID.Destination.IsLoopback() || s.ID.Destination.Equal(s.ID.Source)
		if !isInside && slices.Contains(ports, s.ID.SourcePort) && isOpen(s) {
			clients = append(clients, remote.Unmap())
		}
	}
	slices.SortFunc(clients, netip.Addr.Compare)
	return slices.Compact(clients), nil
}

// isOpen reports whether a program has a connection, or is about to accept it.
func isOpen(s *netlink.Socket) bool {
	switch s.State {
	case netlink.TCP_LISTEN, netlink.TCP_TIME_WAIT, netlink.TCP_CLOSE:
		return false
	case netlink.TCP_FIN_WAIT2:
		return s.INode != 0 // otherwise the program has closed it, and the client has all its data
	}
	return true
}
