//go:build system

package linux_test

import (
	"net/netip"
	"strings"
	"testing"
)

func TestDoctorFindsRulesThatDivertPods(t *testing.T) {
	const vpn = "ip -6 route add default dev eth0 table 52; ip -6 rule add lookup 52 priority 5270; "
	const subnet = "ip route add 10.0.0.0/8 dev eth0 table 52; ip rule add lookup 52 priority 5270; "
	for script, want := range map[string]string{
		vpn:    "sends packets for the cluster's range to table 52",
		subnet: "sends packets for the pods' IPv4 addresses to table 52",
		"ip rule add to 10.0.0.0/8 prohibit priority 100":                      "drops packets for the pods' IPv4 addresses",
		subnet + "ip rule add lookup main suppress_prefixlength 0 priority 99": "",
		"ip -6 rule add to fd00::/8 blackhole priority 100":                    "drops packets for the cluster's range",
		vpn + "ip -6 rule add lookup main suppress_prefixlength 0 priority 99": "", // as wg-quick does
		"ip -6 rule add to 2001:db8:1::/48 blackhole priority 100":             "",
	} {
		c := newCluster(t, 2)
		c.routeAll()
		m := c.machines[0]
		m.attach(1)
		m.sh(t, script)

		found := doctor(t, m)
		if !strings.Contains(found, want) || (want == "") != (found == "") {
			t.Fatalf("%s: want %q, got:\n%s", script, want, found)
		}
		if _, remedy, ok := strings.Cut(found, "with: "); ok {
			m.sh(t, remedy)
			if found := doctor(t, m); found != "" {
				t.Errorf("%s: after the remedy:\n%s", script, found)
			}
		}
	}
}

func TestTheRemedyForAVPNCoversAllIPv4RangesAndHidesNoNetwork(t *testing.T) {
	m := newCluster(t, 1).machines[0]
	aliased := m.attach(1).PodNetwork
	aliased.Alias = netip.MustParseAddr("172.17.4.1")
	m.attachAs(aliased)
	m.attach(2)
	m.sh(t, "ip route replace default dev eth0; ip route add default dev eth0 table 52; ip rule add lookup 52 priority 5270")

	_, remedy, _ := strings.Cut(doctor(t, m), "with: ")
	m.sh(t, remedy)
	for to, wantVPN := range map[string]bool{
		aliased.Alias.String(): false, m.PodIPv4(m.attach(2).ID).String(): false, "172.17.4.2": true, "10.63.0.0": true,
	} {
		if route := m.sh(t, "ip route get "+to); strings.Contains(route, "table 52") != wantVPN {
			t.Errorf("after %q, the route is %s; want it through the VPN: %v", remedy, route, wantVPN)
		}
	}
}
