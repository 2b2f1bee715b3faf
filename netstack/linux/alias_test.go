//go:build system

package linux_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/linux/linuxtest"
)

// aliased returns a machine with two pods that have aliases. Its rules let no IPv4 packet pass between them.
func aliased(t testing.TB) (w *linuxtest.World, client, server linuxtest.Pod) {
	w = linuxtest.New(t, 2)
	w.SetAliases("172.16.7.1", "172.16.200.2")
	return w, w.Pods[0], w.Pods[1]
}

// echoAt answers each datagram and each stream to a pod's port 7 with its content.
func echoAt(w *linuxtest.World, p linuxtest.Pod) netip.AddrPort {
	var packets net.PacketConn
	var streams net.Listener
	linuxtest.Check(w.T, w.In(p.Space, func() (err error) {
		if packets, err = net.ListenPacket("udp4", ":7"); err == nil {
			streams, err = net.Listen("tcp4", ":7")
		}
		return err
	}))
	w.T.Cleanup(func() { linuxtest.Check(w.T, errors.Join(packets.Close(), streams.Close())) })

	go func() {
		data := make([]byte, 1<<16)
		for n, from, err := packets.ReadFrom(data); err == nil; n, from, err = packets.ReadFrom(data) {
			_, _ = packets.WriteTo(data[:n], from) // the client notices
		}
	}()
	go func() {
		for conn, err := streams.Accept(); err == nil; conn, err = streams.Accept() {
			_, _ = io.Copy(conn, conn)
			conn.Close()
		}
	}()
	return netip.AddrPortFrom(p.IPv4, 7)
}

// bounce sends some random bytes from a pod, and checks that they come back.
func bounce(w *linuxtest.World, from linuxtest.Pod, network string, to netip.AddrPort, size int) error {
	conn, err := w.Dial(from.Space, network, to)
	if err != nil {
		return err
	}
	defer conn.Close()

	sent, got := make([]byte, size), make([]byte, size)
	rand.Read(sent)
	wrote := make(chan error, 1)
	write := func() {
		_, err := conn.Write(sent)
		wrote <- err
	}
	if err := conn.SetDeadline(time.Now().Add(10 * linuxtest.Patience)); err != nil {
		return err
	}
	go write()

	if _, err := io.ReadFull(conn, got); err != nil {
		return errors.Join(err, <-wrote)
	}
	if !bytes.Equal(got, sent) {
		return errors.New("other bytes came back")
	}
	return <-wrote
}

func TestAServerSeesTheAliasOfItsClient(t *testing.T) {
	w, client, server := aliased(t)
	w.Serve(1, 80)

	_, seen, err := w.Ask(client.Space, netip.AddrPortFrom(server.IPv4, 80))
	if err != nil || seen.Unmap() != client.IPv4 {
		t.Errorf("a pod is seen as %v, %v", seen, err)
	}
	_, seen, err = w.Ask(w.Machine, netip.AddrPortFrom(netstack.SecondAddress(w.Own.Addr(), server.IPv4), 80))
	if err != nil || seen.Unmap() != linuxtest.MachineAlias {
		t.Errorf("the machine is seen as %v, %v", seen, err)
	}
	_, seen, err = w.Ask(client.Space, netip.AddrPortFrom(server.Address, 80))
	if err != nil || seen != client.Address {
		t.Errorf("over IPv6, a pod is seen as %v, %v", seen, err)
	}
}

// The kernel skips the checksums of local packets. Without offloads, it computes and checks them as on a wire.
func TestPacketsOfAllSizesPassBetweenAliases(t *testing.T) {
	for _, offload := range []string{"on", "off"} {
		w, client, server := aliased(t)
		w.Sh("for link in $(ip -o link | grep -o 'slp[0-9a-f]*'); do ethtool -K $link rx " + offload + " tx " + offload + "; done")
		for _, p := range w.Pods {
			w.ShIn(p.Space, "ethtool -K eth0 rx "+offload+" tx "+offload)
		}
		at := echoAt(w, server)

		for _, size := range []int{1, 1444, 1445, 1473, 20_001, 65_000} {
			if err := bounce(w, client, "udp", at, size); err != nil {
				t.Errorf("offloads %s, a datagram of %d bytes: %v", offload, size, err)
			}
			w.ShIn(client.Space, fmt.Sprintf("ping -n -c 1 -W 5 -s %d %s", size, server.IPv4))
		}
		if err := bounce(w, client, "tcp", at, 8<<20); err != nil {
			t.Errorf("offloads %s, a stream: %v", offload, err)
		}
	}
}

func TestAClosedPortOfAnAliasRefuses(t *testing.T) {
	w, client, server := aliased(t)
	for _, network := range []string{"tcp", "udp"} {
		if err := bounce(w, client, network, netip.AddrPortFrom(server.IPv4, 9), 10); !errors.Is(err, unix.ECONNREFUSED) {
			t.Errorf("%s: %v", network, err)
		}
	}
}

func TestAliasesLearnOfErrorsOnTheWay(t *testing.T) {
	w, client, server := aliased(t)
	at, second := echoAt(w, server), netstack.SecondAddress(w.Own.Addr(), server.IPv4)

	w.Sh(fmt.Sprintf("ip route change %s dev %s mtu lock 1300", second, netstack.HostLink("m", server.Name)))
	if err := bounce(w, client, "tcp", at, 1<<20); err != nil {
		t.Errorf("a stream over a narrow path: %v", err)
	}
	w.ShIn(client.Space, fmt.Sprintf("ip route get %s | grep 'mtu 1272'", server.IPv4))
	w.ShIn(client.Space, fmt.Sprintf("ping -n -c 1 -W 5 -t 1 %s | grep 'Time to live exceeded'", server.IPv4))

	w.Sh(fmt.Sprintf("ip route del %s", second))
	w.ShIn(client.Space, fmt.Sprintf("ping -n -c 1 -W 5 %s | grep 'Host Unreachable'", server.IPv4))
}

func TestAPodWithAnAliasReachesTheOutsideButNoUnusedAlias(t *testing.T) {
	w, client, server := aliased(t)
	stranger := w.Stranger()
	w.ServeAs(stranger, "stranger", 80)
	w.ShIn(stranger, "ip link set lo up; ip addr add 172.16.9.9 dev eth0; ip addr add 172.17.9.9 dev eth0")
	w.Sh("ip route add default via 192.0.2.2")
	w.Serve(1, 80)

	if _, seen, err := w.Ask(client.Space, netip.MustParseAddrPort("172.17.9.9:80")); err != nil || seen.Unmap() != linuxtest.LAN4 {
		t.Errorf("outside, the pod is seen as %v, %v", seen, err)
	}
	if name, _, err := w.Ask(client.Space, netip.MustParseAddrPort("172.16.9.9:80")); err == nil {
		t.Errorf("an unused alias leads to %s", name)
	}
	if _, _, err := w.Ask(stranger, netip.AddrPortFrom(server.IPv4, 80)); err == nil {
		t.Error("a stranger reaches an alias")
	}
}

func TestAPodCannotSendFromAnotherAlias(t *testing.T) {
	w := linuxtest.New(t, 3)
	w.SetAliases("172.16.7.1", "172.16.7.2", "172.16.7.3")
	var server net.PacketConn
	linuxtest.Check(t, w.In(w.Pods[1].Space, func() (err error) { server, err = net.ListenPacket("udp4", ":7"); return err }))
	defer server.Close()

	w.ShIn(w.Pods[0].Space, "ip addr add 172.16.7.3 dev lo")
	for _, source := range []netip.Addr{w.Pods[2].IPv4, w.Pods[0].IPv4} {
		linuxtest.Check(t, w.In(w.Pods[0].Space, func() error {
			conn, err := net.DialUDP("udp4", &net.UDPAddr{IP: source.AsSlice()}, &net.UDPAddr{IP: w.Pods[1].IPv4.AsSlice(), Port: 7})
			if err == nil {
				_, err = conn.Write([]byte("x"))
				conn.Close()
			}
			return err
		}))
	}

	linuxtest.Check(t, server.SetDeadline(time.Now().Add(linuxtest.Patience)))
	if _, from, err := server.ReadFrom(make([]byte, 1)); err != nil || from.String()[:11] != "172.16.7.1:" {
		t.Errorf("the first datagram is from %v, %v", from, err)
	}
}

func TestAnAliasHasASubnetAndTheMachineAsItsGateway(t *testing.T) {
	w, client, _ := aliased(t)
	got := shell(t, client.Space, `ip -br -4 address show eth0 | awk '{print $3}'; ip route | awk '/default/ {print $3}'`)
	if want := "172.16.7.1/16\n192.0.0.7\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	w.ShIn(client.Space, "ip route add 198.51.100.1 via 192.0.0.7") // as a VPN client pins the route to its server
}

func TestAPodChangesAndLosesItsAlias(t *testing.T) {
	w, client, _ := aliased(t)
	w.Serve(1, 80)

	w.SetAliases("172.16.7.1", "172.16.7.2")
	if name, _, err := w.Ask(client.Space, netip.MustParseAddrPort("172.16.7.2:80")); err != nil || name != "pod1" {
		t.Errorf("the new alias leads to %q, %v", name, err)
	}

	w.SetAliases()
	w.ShIn(client.Space, "ip -4 -o addr show eth0 | grep -c . | grep -x 1; ip route | grep -v mtu")
	if a := w.Pods[0].IPv4; !netip.MustParsePrefix("10.63.0.0/16").Contains(a) {
		t.Errorf("without an alias, the pod has %v", a)
	}
}

func TestAPodThatIsNotAttachedAgainLearnsOfNewAliases(t *testing.T) {
	w, client, server := aliased(t)
	w.Serve(1, 80)
	next, err := linux.New(linux.Config{Cluster: w.Cluster, Own: w.Own, Scope: "m", Machine: w.Machine, Log: slog.New(slog.DiscardHandler)})
	linuxtest.Check(t, err)
	defer next.Close()

	seconds := map[netip.Addr]netip.Addr{netip.MustParseAddr("172.16.0.2"): netstack.MachineAddress(w.Own)}
	for _, p := range []linuxtest.Pod{client, server} {
		seconds[p.IPv4] = netstack.SecondAddress(w.Own.Addr(), p.IPv4)
	}
	linuxtest.Check(t, next.SetAliases(seconds, netstack.AliasRange(nil)))

	_, seen, err := w.Ask(w.Machine, netip.AddrPortFrom(seconds[server.IPv4], 80))
	if err != nil || seen.Unmap().String() != "172.16.0.2" {
		t.Errorf("the machine is seen as %v, %v", seen, err)
	}
}

// BenchmarkAlias sends streams between the same pods over IPv6 and by their aliases, in turns.
func BenchmarkAlias(b *testing.B) {
	w, client, server := aliased(b)
	var l net.Listener
	linuxtest.Check(b, w.In(server.Space, func() (err error) { l, err = net.Listen("tcp", ":9"); return err }))
	defer l.Close()
	go func() {
		data := make([]byte, 1<<18)
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			for err == nil {
				_, err = conn.Read(data)
			}
			conn.Close()
		}
	}()

	var ratios, rates []float64
	for range 9 {
		native, translated := streamCost(w, client, server.Address), streamCost(w, client, server.IPv4)
		ratios, rates = append(ratios, native.Seconds()/translated.Seconds()), append(rates, streamBytes*8/1e9/translated.Seconds())
	}
	slices.Sort(ratios)
	slices.Sort(rates)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(ratios[len(ratios)/2], "x-ipv6-cpu")
	b.ReportMetric(rates[len(rates)/2], "Gbit/cpu-s")
}

const streamBytes = 1 << 30

// streamCost returns the processor time that both ends and the kernel need for a stream.
func streamCost(w *linuxtest.World, from linuxtest.Pod, to netip.Addr) time.Duration {
	used := func() time.Duration {
		var u unix.Rusage
		linuxtest.Check(w.T, unix.Getrusage(unix.RUSAGE_SELF, &u))
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	conn, err := w.Dial(from.Space, "tcp", netip.AddrPortFrom(to, 9))
	linuxtest.Check(w.T, err)
	defer conn.Close()

	data, before := make([]byte, 1<<18), used()
	for range streamBytes / len(data) {
		_, err := conn.Write(data)
		linuxtest.Check(w.T, err)
	}
	return used() - before
}
