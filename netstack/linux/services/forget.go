package services

import (
	"fmt"
	"maps"
	"net"
	"net/netip"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack/service"
)

// Forget makes the kernel forget the open connections that it sends to the pods through services, and
// returns their number. With udpOnly, it forgets only UDP flows. They have no end, and would stay
// with a pod that accepts no new connections. Forget reads all connections of the machine, so pass
// all pods in one call. That can take seconds on a busy machine, and a pod may serve again meanwhile. So a connection
// stays if its service leads to its pod at that moment.
func (t *Table) Forget(pods []netip.Addr, udpOnly bool) (int, error) {
	return t.forget(pods, func(flow *netlink.ConntrackFlow) bool { return !udpOnly || flow.Forward.Protocol == unix.IPPROTO_UDP })
}

// ForgetUnanswered is like Forget, for the TCP connections that the pods have not accepted. When a client repeats its first
// packet, the service chooses a pod again.
func (t *Table) ForgetUnanswered(pods []netip.Addr) (int, error) {
	return t.forget(pods, func(flow *netlink.ConntrackFlow) bool {
		tcp, ok := flow.ProtoInfo.(*netlink.ProtoInfoTCP)
		return ok && tcp.State == nl.TCP_CONNTRACK_SYN_SENT
	})
}

func (t *Table) forget(pods []netip.Addr, selected func(*netlink.ConntrackFlow) bool) (int, error) {
	if len(pods) == 0 {
		return 0, nil
	}
	h, err := netlink.NewHandleAt(netns.NsHandle(t.fd), unix.NETLINK_NETFILTER)
	if err != nil {
		return 0, fmt.Errorf("open a conntrack socket: %w", err)
	}
	defer h.Close()
	f := forgotten{table: t, pods: make(map[netip.Addr]struct{}, len(pods)), selected: selected, external: t.externals()}
	for _, a := range pods {
		f.pods[a] = struct{}{}
	}
	n, err := h.ConntrackDeleteFilters(netlink.ConntrackTable, unix.AF_INET6, f)
	if err != nil {
		return int(n), fmt.Errorf("forget connections to pods that are gone: %w", err)
	}
	return int(n), nil
}

// forgotten matches connections to a service or load balancer that one of the pods answers.
type forgotten struct {
	table    *Table
	pods     map[netip.Addr]struct{}
	selected func(*netlink.ConntrackFlow) bool
	// external holds the addresses of load balancers.
	external map[netip.Addr]struct{}
}

func (t *Table) externals() map[netip.Addr]struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.have == nil {
		return nil
	}
	return maps.Clone(t.have.external)
}

// MatchConntrackFlow implements netlink.CustomConntrackFilter.
func (f forgotten) MatchConntrackFlow(flow *netlink.ConntrackFlow) bool {
	if !f.selected(flow) || isClosed(flow) {
		return false
	}
	to := address(flow.Forward.DstIP)
	if _, external := f.external[to]; !external && !f.table.cfg.Prefix.Contains(to) {
		return false
	}
	_, ok := f.pods[address(flow.Reverse.SrcIP)]
	return ok && !f.table.isEndpoint(flow)
}

// isClosed reports whether a TCP connection has ended. Its entry must be left to expire: the client may reuse the port at any
// moment, and the kernel would delete the new connection in its place. An entry's ID does not tell the two apart.
func isClosed(flow *netlink.ConntrackFlow) bool {
	tcp, ok := flow.ProtoInfo.(*netlink.ProtoInfoTCP)
	return ok && (tcp.State == nl.TCP_CONNTRACK_TIME_WAIT || tcp.State == nl.TCP_CONNTRACK_CLOSE)
}

// isEndpoint reports whether the service of a connection sends new connections to the same pod.
func (t *Table) isEndpoint(flow *netlink.ConntrackFlow) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.have == nil {
		return false
	}

	port := service.Where{Address: address(flow.Forward.DstIP), Protocol: protocolName(flow.Forward.Protocol), Port: flow.Forward.DstPort}
	pod := netip.AddrPortFrom(address(flow.Reverse.SrcIP), flow.Reverse.SrcPort)
	for number := range t.have.numbers {
		if t.have.endpoints[slot{port, number}] == pod {
			return true
		}
	}
	return false
}

func address(ip net.IP) netip.Addr {
	a, _ := netip.AddrFromSlice(ip)
	return a
}
