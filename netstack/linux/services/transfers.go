package services

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"
)

// Connection is an established TCP connection to the address of a load balancer.
type Connection struct{ From, To netip.AddrPort }

// Established returns the connections to load balancers, each with the time until the kernel forgets it. Every packet renews that
// time. It reads all connections of the machine.
func (t *Table) Established() (map[Connection]time.Duration, error) {
	h, err := netlink.NewHandleAt(netns.NsHandle(t.fd), unix.NETLINK_NETFILTER)
	if err != nil {
		return nil, fmt.Errorf("open a conntrack socket: %w", err)
	}
	defer h.Close()

	flows, err := h.ConntrackTableList(netlink.ConntrackTable, unix.AF_INET6)
	if err != nil {
		return nil, fmt.Errorf("list the connections to load balancers: %w", err)
	}

	external, open := t.externals(), map[Connection]time.Duration{}
	for _, flow := range flows {
		tcp, isTCP := flow.ProtoInfo.(*netlink.ProtoInfoTCP)
		c := Connection{
			From: netip.AddrPortFrom(address(flow.Forward.SrcIP), flow.Forward.SrcPort),
			To:   netip.AddrPortFrom(address(flow.Forward.DstIP), flow.Forward.DstPort),
		}
		if _, ok := external[c.To.Addr()]; ok && isTCP && tcp.State == nl.TCP_CONNTRACK_ESTABLISHED {
			open[c] = time.Duration(flow.TimeOut) * time.Second
		}
	}
	return open, nil
}
