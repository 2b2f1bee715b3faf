//go:build system

package firewall_test

import (
	"net/netip"
	"testing"

	"starling.dev/starling/netstack/linux/linuxtest"
)

// TestFirewallsGovernPublishedPorts shows that a person's usual commands open and close a port, once the firewall lets pods work.
func TestFirewallsGovernPublishedPorts(t *testing.T) {
	const denied = `--add-rich-rule='rule family=ipv4 source address=192.0.2.2 reject'`
	const trust = "firewall-cmd --set-default-zone=trusted"
	for i, steps := range [][]string{
		{"ufw allow 81", "ufw deny 81", "ufw allow from 192.0.2.3 to any port 81", "ufw prepend allow from 192.0.2.2 to any port 81"},
		{"firewall-cmd --add-port=81/tcp", "firewall-cmd " + denied, "firewall-cmd --remove-port=81/tcp", trust},
	} {
		f := firewalls[i]
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t)
			m.boot(f.setUp + "\n" + f.boot)
			for _, f := range m.checkOnly(nil) {
				m.run(f.Remedy.Fix)
			}

			for n, step := range append([]string{"true"}, steps...) {
				m.run(step)
				want := n == 1 || n == len(steps)
				if got := m.reaches(m.stranger, netip.AddrPortFrom(linuxtest.LAN4, 81)); got != want {
					t.Errorf("after `%s`, the port is open: %t, want %t", step, got, want)
				}
			}
		})
	}
}
