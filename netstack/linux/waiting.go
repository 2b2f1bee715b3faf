package linux

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// Waiting returns the servers that have sent nothing since they got the last data of a TCP connection, at least some time ago.
// It looks at the connections that were opened from the network namespace at fd. The servers are sorted.
func Waiting(fd int, atLeast time.Duration) (servers []netip.AddrPort, err error) {
	var sockets []*netlink.InetDiagTCPInfoResp
	err = Within(fd, func() error {
		for _, family := range []uint8{unix.AF_INET6, unix.AF_INET} {
			list, err := netlink.SocketDiagTCPInfo(family)
			if err != nil {
				return fmt.Errorf("list TCP connections: %w", err)
			}
			sockets = append(sockets, list...)
		}
		return nil
	})

	listening := map[uint16]bool{}
	for _, s := range sockets {
		if s.InetDiagMsg.State == netlink.TCP_LISTEN {
			listening[s.InetDiagMsg.ID.SourcePort] = true
		}
	}

	for _, s := range sockets {
		id, info := s.InetDiagMsg.ID, s.TCPInfo
		if s.InetDiagMsg.State != netlink.TCP_ESTABLISHED || info == nil || listening[id.SourcePort] || info.Data_segs_out == 0 {
			continue
		}

		sent, received := info.Last_data_sent, info.Last_data_recv // ages in milliseconds, as coarse as the kernel's tick
		unanswered := sent < received || (sent == received && info.Data_segs_out > info.Data_segs_in)
		to, ok := netip.AddrFromSlice(id.Destination)
		if ok && unanswered && time.Duration(sent)*time.Millisecond >= atLeast {
			servers = append(servers, netip.AddrPortFrom(to.Unmap(), id.DestinationPort))
		}
	}
	slices.SortFunc(servers, netip.AddrPort.Compare)
	return slices.Compact(servers), err
}
