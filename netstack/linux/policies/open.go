package policies

import (
	"fmt"
	"net/netip"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/policy"
)

// Exempted is like [Table.Refused], for the connections between pods that only the exemption of a project has admitted.
func (t *Table) Exempted() ([]policy.Attempt, error) { return t.attempts(exemptRecord) }

// Established returns the ends of the open TCP connections over IPv6, with their destinations after NAT, and without repeats. It
// leaves out those through host ports and pools, and reads all connections of the machine.
func (t *Table) Established() (list []policy.Attempt, err error) {
	h, err := netlink.NewHandleAt(netns.NsHandle(t.namespace), unix.NETLINK_NETFILTER)
	if err != nil {
		return nil, fmt.Errorf("open a conntrack socket: %w", err)
	}
	defer h.Close()

	flows, err := h.ConntrackTableList(netlink.ConntrackTable, unix.AF_INET6)
	if err != nil {
		return nil, fmt.Errorf("list the open connections: %w", err)
	}

	seen := map[policy.Attempt]bool{}
	for _, flow := range flows {
		tcp, isTCP := flow.ProtoInfo.(*netlink.ProtoInfoTCP)
		a := policy.Attempt{Port: policy.Port{Protocol: netstack.ProtocolTCP, Port: flow.Reverse.SrcPort}}
		a.From, _ = netip.AddrFromSlice(flow.Forward.SrcIP)
		a.To, _ = netip.AddrFromSlice(flow.Reverse.SrcIP)
		asked, _ := netip.AddrFromSlice(flow.Forward.DstIP)
		isDirect := asked == a.To || t.cfg.Cluster.Contains(asked)
		if isTCP && tcp.State == nl.TCP_CONNTRACK_ESTABLISHED && isDirect && !seen[a] {
			seen[a] = true
			list = append(list, a)
		}
	}
	return list, nil
}
