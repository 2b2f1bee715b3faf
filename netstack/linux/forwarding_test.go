//go:build system

package linux_test

import (
	"net/netip"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/linux/linuxtest"
)

// neighbour adds a computer on a network of its own, which ends at the machine's link of that name.
// The network's number n gives the addresses.
func (m *machine) neighbour(t *testing.T, link, n string) (path string, addresses []netip.Addr) {
	path = filepath.Join(m.c.dir, link)
	fd, _, err := linux.MakeNamespace(path)
	check(t, err)
	unix.Close(fd)
	fill := strings.NewReplacer("$link", link, "$n", n, "$path", path).Replace
	m.sh(t, fill(`ip link add v$link type veth peer name eth0 netns $path; ip link set v$link up
		case $link in br*) ip link add $link type bridge; ip link set v$link master $link;; *) ip link set v$link down name $link;; esac
		echo 0 >/proc/sys/net/ipv6/conf/$link/accept_dad
		ip link set $link up; ip address add 192.168.$n.1/24 dev $link; ip address add 2001:db8:$n::1/64 dev $link nodad`))
	shell(t, path, fill(`ip link set eth0 up; ip address add 192.168.$n.2/24 dev eth0; ip address add 2001:db8:$n::2/64 dev eth0 nodad
		ip route add default via 192.168.$n.1; ip route add default via 2001:db8:$n::1`))
	return path, []netip.Addr{netip.MustParseAddr("192.168." + n + ".2"), netip.MustParseAddr("2001:db8:" + n + "::2")}
}

// TestMachineBecomesNoRouter shows which traffic a machine carries between its own networks. Its
// pods and another program's guests reach them in any case. It holds for a saved copy of the table too.
func TestMachineBecomesNoRouter(t *testing.T) {
	for name, tt := range map[string]struct {
		before string // the value of ip_forward
		router bool
		want   [2]bool // whether IPv4 and IPv6 get through
	}{
		"forwarding was off":        {before: "0"},
		"IPv4 was forwarded":        {before: "1", want: [2]bool{true, false}},
		"the peer is told to route": {before: "0", router: true, want: [2]bool{true, true}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newCluster(t, 1).machines[0]
			m.sh(t, "echo "+tt.before+" >/proc/sys/net/ipv4/ip_forward")
			front, _ := m.neighbour(t, "front", "1")
			back, addresses := m.neighbour(t, "back", "2")
			guest, _ := m.neighbour(t, "br-guests", "3")
			m.cfg.Forwarding, m.cfg.Router = filepath.Join(t.TempDir(), "forwarding"), tt.router
			m.restart()
			m.attach(1)
			m.restart() // finds forwarding on
			p := m.attach(1)
			check(t, in(t, m.node.Namespace, linuxtest.Reload))

			for i, a := range addresses {
				server := serve(t, back, a)
				for _, from := range []string{p.path, guest} {
					if _, err := ask(t, from, server); err != nil {
						t.Errorf("from %s: %v", filepath.Base(from), err)
					}
				}
				if _, err := ask(t, front, server); (err == nil) != tt.want[i] {
					t.Errorf("from the other network to %s: %v; want it to get through: %v", a, err, tt.want[i])
				}
			}
		})
	}
}
