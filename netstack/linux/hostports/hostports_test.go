//go:build system

package hostports

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/linuxtest"
)

const machineAddress = "2001:db8::5"

// world returns a machine with pods, and its table of host ports.
func world(t *testing.T, pods int) (*linuxtest.World, *Table) {
	w := linuxtest.New(t, pods)
	w.Sh("ip link set lo up; ip addr add " + machineAddress + "/128 dev lo; ip addr add 192.0.2.5/32 dev lo")
	table, err := New(Config{Machine: w.Machine, Cluster: w.Cluster, Source: netstack.MachineAddress(w.Own)})
	linuxtest.Check(t, err)
	t.Cleanup(func() { linuxtest.Check(t, table.Close()) })
	return w, table
}

func port(w *linuxtest.World, pod int, host, to uint16) netstack.HostPort {
	return netstack.HostPort{Host: host, Pod: w.Pods[pod].Address, Port: to}
}

// TestHostPortLeadsToThePod shows that a host port reaches its pod from other pods, from the
// machine and from the pod itself, over TCP and UDP, and that it does not exist on the cluster's
// addresses.
func TestHostPortLeadsToThePod(t *testing.T) {
	w, table := world(t, 2)
	w.Serve(0, 8080)
	w.ServeUDP(0, 8080)
	linuxtest.Check(t, table.Set(netstack.Entrances{Ports: []netstack.HostPort{port(w, 0, 80, 8080)}}))
	at := netip.MustParseAddrPort("[" + machineAddress + "]:80")
	for from, space := range map[string]string{"another pod": w.Pods[1].Space, "itself": w.Pods[0].Space, "the machine": w.Machine} {
		name, _, err := w.Ask(space, at)
		if err != nil || name != "pod0" {
			t.Errorf("from %s: %q, %v", from, name, err)
		}
	}
	for _, at := range []string{"127.0.0.1:80", "[::1]:80"} {
		if name, _, err := w.Ask(w.Machine, netip.MustParseAddrPort(at)); err != nil || name != "pod0" {
			t.Errorf("the machine at %s: %q, %v", at, name, err)
		}
	}
	conn, err := w.Dial(w.Pods[1].Space, "udp", at)
	linuxtest.Check(t, err)
	defer conn.Close()
	if answer, err := linuxtest.Say(conn); err != nil || answer != "pod0" {
		t.Errorf("over UDP: %q, %v", answer, err)
	}
	if name, _, err := w.Ask(w.Pods[1].Space, netip.AddrPortFrom(netstack.MachineAddress(w.Own), 80)); err == nil {
		t.Errorf("the machine's address in the cluster leads to %s", name)
	}
}

// TestLoadBalancerHidesTheMachine shows that a load balancer's address has only the service's
// ports, and not those of the machine's programs.
func TestLoadBalancerHidesTheMachine(t *testing.T) {
	w, table := world(t, 1)
	w.ServeAs(w.Machine, "machine", 80)
	held := netip.MustParseAddrPort("192.0.2.5:80")
	if name, _, err := w.Ask(w.Pods[0].Space, held); err != nil || name != "machine" {
		t.Fatalf("before: %q, %v", name, err)
	}
	linuxtest.Check(t, table.Set(netstack.Entrances{Fronts: []netstack.Front{
		{At: netip.AddrPortFrom(held.Addr(), 443), Protocol: "tcp", To: netip.MustParseAddr("10.62.64.9")},
	}}))
	if name, _, err := w.Ask(w.Pods[0].Space, held); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("%q answers for the load balancer: %v", name, err)
	}
}

// TestSetAndSync shows that the table exists only while there are ports, that it is written only
// after a change, and that Sync repairs it.
func TestSetAndSync(t *testing.T) {
	w, table := world(t, 2)
	list := netstack.Entrances{
		Ports:  []netstack.HostPort{port(w, 0, 80, 8080), {Host: 81, Pod: w.Pods[1].Address, IPv4: netip.MustParseAddr("10.63.0.9"), Port: 81}},
		Fronts: []netstack.Front{{At: netip.MustParseAddrPort("192.0.2.5:80"), Protocol: "udp", To: netip.MustParseAddr("10.62.64.9")}},
	}
	linuxtest.Check(t, table.Set(list))
	linuxtest.Check(t, table.Set(list))
	linuxtest.Check(t, table.Sync(list))
	if n := table.Writes(); n != 1 {
		t.Errorf("%d writes, want 1", n)
	}
	for _, harm := range []string{
		"nft delete table inet starling-ports", "nft flush chain inet starling-ports prerouting", "nft flush map inet starling-ports to4", "nft flush map inet starling-ports at4",
	} {
		w.Sh(harm)
		before := table.Writes()
		linuxtest.Check(t, table.Sync(list))
		if n := table.Writes() - before; n != 1 {
			t.Errorf("after %q: %d writes, want 1", harm, n)
		}
	}
	linuxtest.Check(t, table.Set(netstack.Entrances{}))
	w.Sh("if nft list tables | grep -q starling-ports; then exit 1; fi")
}

// TestListeners shows that programs whose ports a host port would hide are found.
func TestListeners(t *testing.T) {
	w, table := world(t, 0)
	listen := func(address string) {
		linuxtest.Check(t, w.In(w.Machine, func() error {
			l, err := net.Listen("tcp", address)
			if err == nil {
				t.Cleanup(func() { l.Close() })
			}
			return err
		}))
	}
	listen("[::]:80")
	listen("192.0.2.5:81")
	listen("127.0.0.1:82")
	listen(netip.AddrPortFrom(netstack.MachineAddress(w.Own), 83).String())
	var packets net.PacketConn
	linuxtest.Check(t, w.In(w.Machine, func() (err error) {
		packets, err = net.ListenPacket("udp", "0.0.0.0:85")
		return err
	}))
	defer packets.Close()
	found, err := table.Listeners([]uint16{80, 81, 82, 83, 84, 85})
	linuxtest.Check(t, err)
	if len(found) != 3 {
		t.Errorf("found %v, want 80, 81 and 85", found)
	}
	for _, n := range []uint16{80, 81, 85} {
		if by := found[n]; !strings.Contains(by, fmt.Sprintf("(pid %d)", os.Getpid())) {
			t.Errorf("port %d is used by %q", n, by)
		}
	}
}

// TestSavedTableWorks shows that a copy of the table which nft(8) has saved and loaded forwards like
// the original, and that a peer replaces a copy that is out of date.
func TestSavedTableWorks(t *testing.T) {
	w, table := world(t, 2)
	w.Serve(0, 8080)
	w.Serve(1, 8080)
	stranger := w.Stranger()
	leadTo := func(i int) netstack.Entrances {
		return netstack.Entrances{
			Ports: []netstack.HostPort{
				{Host: 80, Pod: w.Pods[i].Address, IPv4: w.Pods[i].IPv4, Port: 8080},
				{Host: 81, Pod: netip.MustParseAddr("2001:db8:9::1"), IPv4: netip.MustParseAddr("10.62.64.8"), Port: 81, Remote: true},
			},
			Fronts: []netstack.Front{{At: netip.MustParseAddrPort("192.0.2.5:80"), Protocol: "udp", To: netip.MustParseAddr("10.62.64.9")}},
		}
	}
	answers := func(want string) {
		t.Helper()
		for _, a := range []netip.Addr{linuxtest.LAN4, linuxtest.LAN6} {
			if name, _, err := w.Ask(stranger, netip.AddrPortFrom(a, 80)); err != nil || name != want {
				t.Errorf("at %s: %q, %v; want %s", a, name, err, want)
			}
		}
	}
	linuxtest.Check(t, table.Set(leadTo(0)))
	w.Reload()
	answers("pod0")
	linuxtest.Check(t, table.Sync(leadTo(1)))
	answers("pod1")
}

// TestSteadyUDPSender shows that a sender that keeps its port follows the host port: to a pod that appears, to another
// pod, and back to a program of the machine.
func TestSteadyUDPSender(t *testing.T) {
	for _, a := range []netip.Addr{linuxtest.LAN4, linuxtest.LAN6} {
		w, table := world(t, 2)
		w.ServeUDP(0, 8514)
		w.ServeUDP(1, 8514)
		w.ServeUDPAs(w.Machine, "machine", 514)
		sender, err := w.Dial(w.Stranger(), "udp", netip.AddrPortFrom(a, 514))
		linuxtest.Check(t, err)
		defer sender.Close()
		for _, want := range []string{"machine", "pod0", "pod1", "machine"} {
			var e netstack.Entrances
			for _, p := range w.Pods {
				if p.Name == want {
					e.Ports = []netstack.HostPort{{Host: 514, Pod: p.Address, IPv4: p.IPv4, Port: 8514}}
				}
			}
			linuxtest.Check(t, table.Set(e))
			if got, err := linuxtest.Say(sender); got != want {
				t.Errorf("at %s: %q answers, %v; want %s", a, got, err, want)
			}
		}
	}
}

// A client that got no answer while the port led to a lost pod may use the same source port again.
func TestUnansweredConnectionsAreForgotten(t *testing.T) {
	for _, a := range []netip.Addr{linuxtest.LAN4, linuxtest.LAN6} {
		w, table := world(t, 2)
		w.Serve(1, 8080)
		w.ShIn(w.Pods[0].Space, "nft 'table inet lost { chain input { type filter hook input priority 0; policy drop; }; }'")
		stranger := w.Stranger()

		for i, timeout := range []time.Duration{100 * time.Millisecond, linuxtest.Patience} {
			p := w.Pods[i]
			linuxtest.Check(t, table.Set(netstack.Entrances{Ports: []netstack.HostPort{{Host: 80, Pod: p.Address, IPv4: p.IPv4, Port: 8080}}}))
			err := w.In(stranger, func() error {
				dialer := net.Dialer{LocalAddr: &net.TCPAddr{Port: 20001}, Timeout: timeout}
				conn, err := dialer.Dial("tcp", netip.AddrPortFrom(a, 80).String())
				if err == nil {
					conn.Close()
				}
				return err
			})
			if isLost := i == 0; (err != nil) != isLost {
				t.Errorf("at %s, to %s: %v", a, p.Name, err)
			}
		}
	}
}

// TestPodsReachHostPortsOverIPv4 shows that a pod reaches a host port at its own machine's IPv4 address, even its own.
func TestPodsReachHostPortsOverIPv4(t *testing.T) {
	w, table := world(t, 2)
	w.Serve(0, 8080)
	to := w.Pods[0]
	linuxtest.Check(t, table.Set(netstack.Entrances{Ports: []netstack.HostPort{{Host: 80, Pod: to.Address, IPv4: to.IPv4, Port: 8080}}}))
	w.ServeAs(w.Machine, "machine", 81)
	for _, from := range w.Pods {
		for _, a := range []netip.Addr{netip.MustParseAddr("192.0.2.5"), netstack.MachineIPv4} {
			for port, want := range map[uint16]string{80: to.Name, 81: "machine"} {
				if name, _, err := w.Ask(from.Space, netip.AddrPortFrom(a, port)); err != nil || name != want {
					t.Errorf("from %s to port %d of %s: %q, %v", from.Name, port, a, name, err)
				}
			}
		}
	}
}

// TestRangeOfThousands shows that the last port of a long range leads to the pod.
func TestRangeOfThousands(t *testing.T) {
	w, table := world(t, 1)
	var e netstack.Entrances
	for port := uint16(10000); port <= 20000; port++ {
		e.Ports = append(e.Ports, netstack.HostPort{Host: port, Pod: w.Pods[0].Address, IPv4: w.Pods[0].IPv4, Port: port, InRange: true})
	}
	w.Serve(0, 20000)
	linuxtest.Check(t, table.Set(e))
	if name, _, err := w.Ask(w.Stranger(), netip.AddrPortFrom(linuxtest.LAN4, 20000)); err != nil || name != "pod0" {
		t.Errorf("%q, %v", name, err)
	}
}

// TestUDPAtLocalhost shows that a host port answers over UDP at the loopback addresses, and takes no port from a program there.
func TestUDPAtLocalhost(t *testing.T) {
	w, table := world(t, 2)
	w.ServeUDP(0, 8053)
	w.ServeUDP(1, 8053)
	listen := func(at string) (conn net.PacketConn) {
		t.Helper()
		linuxtest.Check(t, w.In(w.Machine, func() (err error) { conn, err = net.ListenPacket("udp", at); return err }))
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	leadTo := func(pod int, addresses ...string) {
		t.Helper()
		linuxtest.Check(t, table.Set(netstack.Entrances{Ports: []netstack.HostPort{port(w, pod, 53, 8053)}}))
		for _, at := range addresses {
			conn, err := w.Dial(w.Machine, "udp", netip.MustParseAddrPort(at))
			linuxtest.Check(t, err)
			defer conn.Close()
			if got, err := linuxtest.Say(conn); got != w.Pods[pod].Name {
				t.Errorf("at %s: %q answers, %v; want %s", at, got, err, w.Pods[pod].Name)
			}
		}
	}

	earlier := listen("127.0.0.1:53")
	leadTo(0, "[::1]:53")
	earlier.Close()
	leadTo(0, "127.0.0.1:53", "[::1]:53")
	listen("127.0.0.53:53") // as systemd-resolved does
	leadTo(1, "127.0.0.1:53", "[::1]:53")

	linuxtest.Check(t, table.Set(netstack.Entrances{}))
	listen("127.0.0.1:53")

	remote := port(w, 0, 1194, 8053)
	remote.Remote = true
	linuxtest.Check(t, table.Set(netstack.Entrances{Ports: []netstack.HostPort{remote}}))
	listen("0.0.0.0:1194")
}
