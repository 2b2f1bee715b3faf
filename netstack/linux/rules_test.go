//go:build system

package linux_test

import (
	"strings"
	"testing"
)

func TestDoctorFindsRulesThatDivertPods(t *testing.T) {
	const vpn = "ip -6 route add default dev eth0 table 52; ip -6 rule add lookup 52 priority 5270; "
	for script, want := range map[string]string{
		vpn: "sends packets for the cluster's range to table 52",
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
