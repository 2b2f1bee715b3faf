package hostports

import (
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/internal/dump"
)

// forgetFlows makes the kernel forget the UDP flows and unanswered TCP connections to the machine's ports that no longer end where
// the table leads. The kernel consults the table only for the first packet of a flow, and a sender that keeps its port has only one.
func (t *Table) forgetFlows(before, now netstack.Entrances) error {
	if len(before.Ports)+len(before.Fronts)+len(now.Ports)+len(now.Fronts) == 0 {
		return nil
	}
	h, err := netlink.NewHandleAt(netns.NsHandle(t.local.fd), unix.NETLINK_NETFILTER, unix.NETLINK_ROUTE)
	if err != nil {
		return fmt.Errorf("open a conntrack socket: %w", err)
	}
	defer h.Close()
	addresses, err := dump.Consistent(func() ([]netlink.Addr, error) { return h.AddrList(nil, netlink.FAMILY_ALL) })
	if err != nil {
		return fmt.Errorf("list the machine's addresses: %w", err)
	}

	stale := staleFlows{local: []netip.Addr{netstack.MachineStandIn}, before: targetsOf(before), now: targetsOf(now)}
	for _, a := range addresses {
		if t.concerns(address(a.IP)) {
			stale.local = append(stale.local, address(a.IP))
		}
	}
	for _, family := range []netlink.InetFamily{unix.AF_INET, unix.AF_INET6} {
		if _, err := h.ConntrackDeleteFilters(netlink.ConntrackTable, family, stale); err != nil {
			return fmt.Errorf("forget flows to host ports: %w", err)
		}
	}
	return nil
}

// targets maps where packets arrive to where they are sent. The unspecified address of a family stands for all
// addresses of the machine.
type targets map[entrance]netip.AddrPort

type entrance struct {
	protocol string
	at       netip.AddrPort
}

func targetsOf(e netstack.Entrances) targets {
	all := targets{}
	for _, p := range e.Ports {
		for _, protocol := range p.Protocols() {
			all[entrance{protocol, netip.AddrPortFrom(netip.IPv6Unspecified(), p.Host)}] = netip.AddrPortFrom(p.Pod, p.Port)
			if p.IPv4.IsValid() {
				all[entrance{protocol, netip.AddrPortFrom(netip.IPv4Unspecified(), p.Host)}] = target4(p)
			}
		}
	}
	for _, f := range e.Fronts {
		all[entrance{f.Protocol, f.At}] = netip.AddrPortFrom(f.To, f.At.Port())
	}
	return all
}

// of returns the target for an address of the machine and a port, or the zero value.
func (t targets) of(protocol string, at netip.AddrPort) netip.AddrPort {
	if to, ok := t[entrance{protocol, at}]; ok {
		return to
	}
	if at.Addr().Is4() {
		return t[entrance{protocol, netip.AddrPortFrom(netip.IPv4Unspecified(), at.Port())}]
	}
	return t[entrance{protocol, netip.AddrPortFrom(netip.IPv6Unspecified(), at.Port())}]
}

// staleFlows matches the flows that forgetFlows deletes.
type staleFlows struct {
	local       []netip.Addr
	before, now targets
}

// MatchConntrackFlow implements netlink.CustomConntrackFilter.
func (s staleFlows) MatchConntrackFlow(flow *netlink.ConntrackFlow) bool {
	at := netip.AddrPortFrom(address(flow.Forward.DstIP), flow.Forward.DstPort)
	tcp, isTCP := flow.ProtoInfo.(*netlink.ProtoInfoTCP)
	canMove := flow.Forward.Protocol == unix.IPPROTO_UDP || isTCP && tcp.State == nl.TCP_CONNTRACK_SYN_SENT
	if !canMove || !slices.Contains(s.local, at.Addr()) {
		return false
	}

	protocol := netstack.ProtocolUDP
	if isTCP {
		protocol = netstack.ProtocolTCP
	}
	ends := netip.AddrPortFrom(address(flow.Reverse.SrcIP), flow.Reverse.SrcPort)
	if want := s.now.of(protocol, at); want.IsValid() {
		return ends != want
	}
	return ends == s.before.of(protocol, at)
}

func address(ip net.IP) netip.Addr {
	a, _ := netip.AddrFromSlice(ip)
	return a.Unmap()
}
