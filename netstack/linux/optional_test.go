//go:build system

package linux_test

import (
	"net/netip"
	"testing"

	"starling.dev/starling/netstack"
)

func TestAnOptionalRouteThatCannotBeSetIsNoError(t *testing.T) {
	c := newCluster(t, 2)
	m, other := c.machines[0], c.machines[1]
	c.routeAll()
	server := serve(t, other.node.Namespace, netstack.MachineAddress(other.own))

	for _, via := range []netip.Addr{netip.MustParseAddr("2001:db8::1"), m.node.IPv6.Addr()} { // on no link; refused by the kernel
		route := netstack.MachineRoute{Prefix: netstack.MachinePrefix(m.cfg.Cluster, []byte("another machine's ID")), Machine: "liar", Via: via}
		if err := m.Routes(t.Context(), m.plan(route)); err == nil {
			t.Errorf("a required route through %s is no error", via)
		}

		route.Optional = true
		check(t, m.Routes(t.Context(), m.plan(route)))
		reaches(t, m.node.Namespace, server, netstack.MachineAddress(m.own))
	}
}

func TestAnOptionalRouteUsesNoLinkWithoutIPv6(t *testing.T) {
	m := newCluster(t, 1).machines[0]
	m.sh(t, "ip link add other type veth peer name end; echo 1 >/proc/sys/net/ipv6/conf/other/disable_ipv6; "+
		"ip addr add 198.51.100.1/24 dev other; ip link set other up; ip link set end up")

	prefix := netstack.MachinePrefix(m.cfg.Cluster, []byte("another machine's ID"))
	route := netstack.MachineRoute{Prefix: prefix, Machine: "liar", Via: netip.MustParseAddr("198.51.100.2"), Optional: true}
	check(t, m.Routes(t.Context(), m.plan(route)))
}
