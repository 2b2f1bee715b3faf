//go:build system

package linux_test

import (
	"strings"
	"testing"

	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack"
)

// TestPathThatDropsLargePackets shows that such a path is found, and that the remedy repairs it.
func TestPathThatDropsLargePackets(t *testing.T) {
	c := newCluster(t, 3)
	c.routeAll()
	m, others := c.machines[0], []string{"m2", "m3"}
	for _, other := range c.machines[1:] {
		reaches(t, m.node.Namespace, serve(t, other.node.Namespace, netstack.MachineAddress(other.own)), netstack.MachineAddress(m.own))
	}
	if found, err := m.CheckPaths(others); err != nil || len(found) > 0 {
		t.Fatalf("on a sound network: %v, %v", found, err)
	}

	const loss = `meta length > 1410 numgen inc mod 1000 < 20 drop`
	c.machines[2].sh(t, `nft 'table netdev loss { chain in { type filter hook ingress device eth0 priority 0; `+loss+`; }; }'`)
	if found, err := m.CheckPaths(others); err != nil || len(found) > 0 {
		t.Fatalf("on a path that loses 20 packets in a row: %v, %v", found, err)
	}

	c.machines[1].sh(t, `nft 'table netdev wire { chain in { type filter hook ingress device eth0 priority 0; meta length > 1410 drop; }; }'`)
	found, err := m.CheckPaths(others)
	check(t, err)
	if len(found) != 1 || !strings.Contains(found[0].Sentence, "path to m2 drops") || !strings.Contains(found[0].Remedy.Text, " to 1400 ") {
		t.Fatalf("found %v", found)
	}
	if f := found[0]; f.OtherEnd != "m2" || f.Explains != finding.Unreachable|finding.Slow {
		t.Errorf("the path to %q explains %q, want m2, and that pods are unreachable or slow", f.OtherEnd, f.Explains)
	}

	m.sh(t, "ip link set eth0 mtu 1400")
	c.routeAll()
	if found, err := m.CheckPaths(others); err != nil || len(found) > 0 {
		t.Errorf("after the remedy: %v, %v", found, err)
	}
}

func TestMachineThatBootsWithoutIPv6(t *testing.T) {
	for _, links := range []string{"all", "lo"} {
		t.Run(links, func(t *testing.T) {
			m := newCluster(t, 1).machines[0]
			m.sh(t, "sysctl -qw net.ipv6.conf."+links+".disable_ipv6=1")
			m.restart()
			check(t, m.Routes(t.Context(), m.plan()))

			p := m.attach(1)
			reaches(t, p.path, serve(t, m.node.Namespace, netstack.MachineAddress(m.own)), p.Address)
		})
	}
}
