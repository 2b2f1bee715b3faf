package linux

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// Clients returns the addresses outside the network namespace at fd that have an open connection to one of the ports, sorted.
func Clients(fd int, ports []uint16) (clients []netip.Addr, err error) {
	var sockets []*netlink.Socket
	err = Within(fd, func() error {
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
