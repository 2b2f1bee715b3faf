//go:build system

package linux_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/claims"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/linuxtest"
)

// answerAt answers each connection and each datagram at an address with a name.
func answerAt(t *testing.T, path string, at netip.AddrPort, name string) {
	check(t, in(t, path, func() error {
		tcp, err := net.Listen("tcp", at.String())
		if err != nil {
			return err
		}
		t.Cleanup(func() { tcp.Close() })
		go func() {
			for conn, err := tcp.Accept(); err == nil; conn, err = tcp.Accept() {
				_, _ = conn.Read(make([]byte, 1)) // unread data would turn the close into a reset
				_, _ = io.WriteString(conn, name)
				conn.Close()
			}
		}()

		udp, err := net.ListenPacket("udp", at.String())
		if err != nil {
			return err
		}
		t.Cleanup(func() { udp.Close() })
		go func() {
			for _, from, err := udp.ReadFrom(nil); err == nil; _, from, err = udp.ReadFrom(nil) {
				_, _ = udp.WriteTo([]byte(name), from)
			}
		}()
		return nil
	}))
}

// whoAnswers returns the name of the server at an address.
func whoAnswers(t *testing.T, path, network string, to netip.AddrPort) (name string, err error) {
	err = in(t, path, func() error {
		conn, err := net.DialTimeout(network, to.String(), patience)
		if err != nil {
			return err
		}
		defer conn.Close()
		check(t, conn.SetDeadline(time.Now().Add(patience)))
		if _, err := conn.Write([]byte{0}); err != nil {
			return err
		}
		buf := make([]byte, 64)
		size, err := conn.Read(buf)
		name = string(buf[:size])
		return err
	})
	return name, err
}

// Another resolver has port 53 of all addresses, and a firewall opens only that port. It holds for a saved copy of the table too.
func TestQueriesOfPodsNeedNoPort53(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1).machines[0]
	m.cfg.NamesPort = claims.NamesPort
	m.restart()
	p, server := m.attach(1), netstack.MachineAddress(m.own)
	answerAt(t, m.node.Namespace, netip.AddrPortFrom(netip.IPv6Unspecified(), 53), "the other resolver")
	m.sh(t, `nft 'table inet strict {
		chain in { type filter hook input priority 10; policy drop; ct state established accept; meta l4proto 58 accept; th dport 53 accept; }
		chain out { type filter hook output priority 10; policy drop; ct state established accept; meta l4proto 58 accept; th dport 53 accept; }
	}'`)

	if _, err := whoAnswers(t, p.path, "udp", netip.AddrPortFrom(server, 53)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("without a name server, a query ends with %v; want it to wait", err)
	}

	answerAt(t, m.node.Namespace, netip.AddrPortFrom(server, claims.NamesPort), "the peer")
	for range 2 {
		for _, network := range []string{"udp", "tcp"} {
			for _, ask := range []struct {
				from string
				to   netip.Addr
				want string
			}{{p.path, server, "the peer"}, {m.node.Namespace, server, "the peer"}, {m.node.Namespace, netip.IPv6Loopback(), "the other resolver"}} {
				if got, err := whoAnswers(t, ask.from, network, netip.AddrPortFrom(ask.to, 53)); got != ask.want {
					t.Errorf("%s from %s to %s: %q, %v; want %s", network, filepath.Base(ask.from), ask.to, got, err, ask.want)
				}
			}
		}
		check(t, in(t, m.node.Namespace, linuxtest.Reload))
	}
}

func TestConnectionsWithoutARouteFailAtOnce(t *testing.T) {
	m := newCluster(t, 1).machines[0]
	p := m.attach(1)
	for _, to := range []string{"203.0.113.80:443", "[2001:db8:80::80]:443"} {
		for range 20 { // more than the kernel's burst of errors
			if _, err := ask(t, p.path, netip.MustParseAddrPort(to)); !errors.Is(err, unix.ECONNREFUSED) {
				t.Fatalf("to %s: %v; want it refused", to, err)
			}
		}
	}

	// A transparent proxy takes marked packets by a route of its own.
	answerAt(t, m.node.Namespace, netip.MustParseAddrPort("0.0.0.0:8443"), "the proxy")
	m.sh(t, `ip rule add fwmark 1 table 101; ip route add local default dev lo table 101
		nft 'table ip proxy { chain in { type filter hook prerouting priority -150; tcp dport 8443 meta mark set 1; }; }'`)
	if _, err := ask(t, p.path, netip.MustParseAddrPort("203.0.113.80:8443")); errors.Is(err, unix.ECONNREFUSED) {
		t.Errorf("through a proxy: %v", err)
	}

	unused := netip.AddrPortFrom(netstack.MachineAddress(prefixOf(m.c, []byte("a machine that has left long ago"))), 443)
	if _, err := ask(t, p.path, unused); !errors.Is(err, unix.ENETUNREACH) {
		t.Errorf("to an unused address of the cluster: %v; want it unreachable", err)
	}
}

// The machine forwarded only IPv6 before the peer came. It does the same after each reset, and counts the rest.
func TestForwardingIsSetAgain(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1).machines[0]
	const both = "net.ipv4.ip_forward=%d net.ipv6.conf.all.forwarding=%[1]d"
	m.sh(t, "sysctl -qw net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=1")
	front, _ := m.neighbour(t, "front", "1")
	back, addresses := m.neighbour(t, "back", "2")
	m.cfg.Forwarding = filepath.Join(t.TempDir(), "forwarding")
	m.restart()
	p, server := m.attach(1), serve(t, back, addresses[0])

	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- m.Run(ctx) }()
	defer func() { cancel(); <-done }()
	waitFor(t, "Run to watch", func() bool {
		m.sh(t, "sysctl -qw "+fmt.Sprintf(both, 1)+"; sysctl -qw "+fmt.Sprintf(both, 0))
		return strings.Contains(m.log.String(), "repaired the network")
	})
	for range 3 { // the first repairs may also follow from other changes
		m.sh(t, "sysctl -qw "+fmt.Sprintf(both, 0))
		waitFor(t, "forwarding", func() bool { return m.sh(t, "sysctl -n net.ipv4.ip_forward net.ipv6.conf.all.forwarding") == "1\n1\n" })
	}

	if _, err := ask(t, p.path, server); err != nil {
		t.Errorf("from the pod: %v", err)
	}
	if _, err := ask(t, front, serve(t, back, addresses[1])); err != nil {
		t.Errorf("the machine no longer routes IPv6: %v", err)
	}
	if found := doctor(t, m); found != "" {
		t.Errorf("before any packet was dropped, the doctor found:\n%s", found)
	}
	if _, err := ask(t, front, server); err == nil {
		t.Error("the machine routes IPv4 between its own networks")
	}
	if found := doctor(t, m); !strings.Contains(found, "transit: ") || !strings.Contains(found, "--router") {
		t.Errorf("the doctor found:\n%s", found)
	}
}

// tunnelled returns two machines whose routes lead through a link with the name of the tunnel.
func tunnelled(t *testing.T, before string) (a, b *machine) {
	c := newCluster(t, 2)
	a, b = c.machines[0], c.machines[1]
	a.sh(t, before+"; ip link add slwg address 02:00:00:00:00:01 type veth peer name slwg address 02:00:00:00:00:01 netns "+b.node.Namespace)
	for _, ends := range [][2]*machine{{a, b}, {b, a}} {
		m, other := ends[0], ends[1]
		m.sh(t, "ip link set slwg arp off mtu 1420 up")
		route := netstack.MachineRoute{Prefix: other.own, Machine: other.name, Via: other.node.IPv4.Addr(), Tunnel: true}
		check(t, m.Routes(t.Context(), netstack.RoutePlan{Own: m.own, Routes: []netstack.MachineRoute{route}}))
	}
	return a, b
}

func TestAnUplinkNeedsIPv6OnlyWithoutATunnel(t *testing.T) {
	a, b := tunnelled(t, "sysctl -qw net.ipv6.conf.eth0.disable_ipv6=1")
	p, far := a.attach(1), b.attach(1)
	reaches(t, p.path, serve(t, far.path, far.Address), p.Address)
	if found := doctor(t, a); found != "" {
		t.Errorf("with a tunnel, the doctor found:\n%s", found)
	}

	direct := netstack.MachineRoute{Prefix: b.own, Machine: b.name, Via: b.node.IPv4.Addr()}
	err := a.Routes(t.Context(), netstack.RoutePlan{Own: a.own, Routes: []netstack.MachineRoute{direct}})
	if err == nil || !strings.Contains(err.Error(), "IPv6 is disabled on link eth0") {
		t.Errorf("without a tunnel, Routes returned %v", err)
	}
	if found := doctor(t, a); !strings.Contains(found, "sysctl -w net.ipv6.conf.eth0.disable_ipv6=0") {
		t.Errorf("without a tunnel, the doctor found:\n%s", found)
	}
	a.attach(2)
}

// A hardening script turns IPv6 off on all links. The owner's uplink stays so.
func TestIPv6IsTurnedOffUnderRunningPods(t *testing.T) {
	m := newCluster(t, 1).machines[0]
	p, other := m.attach(1), m.attach(2)
	server := serve(t, other.path, other.Address)
	m.sh(t, "sysctl -qw net.ipv6.conf.all.disable_ipv6=1")
	if found := doctor(t, m); !strings.Contains(found, "IPv6 is disabled on the loopback") {
		t.Errorf("before a repair, the doctor found:\n%s", found)
	}

	m.Repair(t.Context())
	m.attach(1) // without Run, no repair learns that the pods' links have changed
	m.attach(2)

	reaches(t, p.path, server, p.Address)
	reaches(t, p.path, serve(t, m.node.Namespace, netstack.MachineAddress(m.own)), p.Address)
	if found := doctor(t, m); found != "" {
		t.Errorf("after the repair, the doctor found:\n%s", found)
	}
	if got := m.sh(t, "sysctl -n net.ipv6.conf.eth0.disable_ipv6"); got != "1\n" {
		t.Errorf("disable_ipv6 of the uplink is %q; want it left at 1", got)
	}
}

// The kernel refuses routes through the tunnel until its link has IPv6 again, and reports no change then.
func TestOneRepairRestoresTheRoutesThroughATunnel(t *testing.T) {
	a, b := tunnelled(t, "true")
	plan := netstack.RoutePlan{Own: a.own, Routes: []netstack.MachineRoute{
		{Prefix: b.own, Machine: b.name, Via: b.node.IPv4.Addr(), Tunnel: true},
	}}
	a.cfg.Repair = func() error { a.sh(t, "sysctl -qw net.ipv6.conf.slwg.disable_ipv6=0"); return nil }
	a.restart()
	check(t, a.Routes(t.Context(), plan))

	a.sh(t, "sysctl -qw net.ipv6.conf.all.disable_ipv6=1")
	a.Repair(t.Context())
	if routes := a.sh(t, "ip -6 route show dev slwg"); !strings.Contains(routes, b.own.String()) {
		t.Errorf("the tunnel has the routes %q; want one to %s", routes, b.own)
	}
}

// A tunnel over IPv4 adds 60 bytes to a packet.
func TestTheAdvisedMTUOfATunnelHasPassed(t *testing.T) {
	for _, path := range []int{1400, 1280} {
		t.Run(fmt.Sprint(path), func(t *testing.T) {
			t.Parallel()
			a, b := tunnelled(t, "true")
			b.sh(t, fmt.Sprintf(`nft 'table netdev wire { chain in { type filter hook ingress device slwg priority 0; meta length > %d drop; }; }'`,
				path-60))
			waitFor(t, fmt.Sprint("the advice ", path), func() bool { // a busy computer loses answers
				found, err := a.CheckPaths([]string{"m2"})
				check(t, err)
				return strings.Contains(fmt.Sprint(found), fmt.Sprintf(" to %d ", path))
			})
		})
	}
}
