//go:build system

package drbd

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync"
	"testing"
	"time"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/linuxtest"
)

const first, last = netstack.FirstSyncPort, netstack.FirstSyncPort + netstack.SyncPorts - 1

// world is a machine with a pod, and another machine without a table. A LAN connects them, and a veth pair stands for the tunnel.
type world struct {
	*linuxtest.World
	other        string // its network namespace
	own, partner netip.Addr
	table        *PortTable
}

func newWorld(t *testing.T) *world {
	t.Parallel()
	w := &world{World: linuxtest.New(t, 1)}
	w.other, w.own = w.Stranger(), netstack.MachineAddress(w.Own)
	w.partner = netstack.MachineAddress(netstack.MachinePrefix(w.Cluster, []byte("the identity of another machine.")))
	w.table = w.newTable(w.partner)

	w.Sh("ip link add slwg up type veth peer name slwg netns " + w.other + "; ip address add fe80::1/64 dev slwg nodad")
	w.ShIn(w.other, "ip link set lo up; ip link set slwg up; ip address add fe80::2/64 dev slwg nodad")
	w.routeOut("fe80::2 dev slwg")
	w.routeIn("fe80::1 dev slwg", w.partner)
	for _, port := range []uint16{first - 1, first, last, last + 1} {
		w.ServeAs(w.Machine, "machine", port)
		w.ServeAs(w.other, "other", port)
		w.Serve(0, port)
	}
	return w
}

func (w *world) newTable(partners ...netip.Addr) *PortTable {
	return &PortTable{
		Machine: w.Machine, Own: w.own, Partners: func() []netip.Addr { return partners },
		IsManager: func(a netip.Addr) bool { return a == w.partner },
	}
}

func (w *world) routeOut(via string) {
	w.Sh(fmt.Sprintf("ip route replace %s/96 via %s src %s", w.partner.Prev(), via, w.own))
}

func (w *world) routeIn(via string, source netip.Addr) {
	w.ShIn(w.other, fmt.Sprintf("ip address replace %s dev lo nodad; ip route replace %s via %s src %[1]s", source, w.Own, via))
}

func (w *world) want(open bool, what, from string, to netip.Addr, port uint16) {
	w.T.Helper()
	_, _, err := w.Ask(from, netip.AddrPortFrom(to, port))
	if open && err != nil { // a new link may lose its first packets
		_, _, err = w.Ask(from, netip.AddrPortFrom(to, port))
	}
	if (err == nil) != open {
		w.T.Errorf("%s to port %d should be open: %v; got %v", what, port, open, err)
	}
}

func TestOnlyPartnersReachThePorts(t *testing.T) {
	w := newWorld(t)
	pod, service := w.Pods[0], netstack.ServicePrefix(w.Cluster).Addr().Next()
	w.Sh(fmt.Sprintf(`nft 'table ip6 service {
		chain pre { type nat hook prerouting priority dstnat; ip6 daddr %s tcp dport 80 dnat to [%s]:%d; }
		chain post { type nat hook postrouting priority srcnat; ct status dnat snat to %s; }
	}'`, service, w.partner, first, w.own))
	others := func(open bool) {
		var all sync.WaitGroup
		all.Go(func() { w.want(open, "a pod", pod.Space, w.own, first) })
		all.Go(func() { w.want(open, "a pod", pod.Space, w.own, last) })
		all.Go(func() { w.want(open, "a pod behind source NAT", pod.Space, service, 80) })
		all.Go(func() { w.want(open, "a program", w.Machine, w.own, first) })
		all.Go(func() { w.want(open, "a program that calls the partner", w.Machine, w.partner, first) })
		all.Go(func() { w.want(open, "a pod of the partner", w.other, w.own, first) })
		all.Wait()
	}
	w.routeIn("fe80::1 dev slwg", w.partner.Next())
	linuxtest.Check(t, w.newTable().Sync())
	others(true)

	linuxtest.Check(t, w.table.Sync())
	others(false)
	w.want(true, "a pod", pod.Space, w.own, first-1)
	w.want(true, "a pod", pod.Space, w.own, last+1)
	w.want(true, "a pod's own port", w.other, pod.Address, first)
	w.want(true, "a probe", w.Machine, pod.Address, first)
	w.want(true, "the address on the LAN", w.other, linuxtest.LAN6, first)

	w.routeIn("fe80::1 dev slwg", w.partner)
	w.want(true, "the partner", w.other, w.own, first)
	w.table.IsManager = func(netip.Addr) bool { return false }
	linuxtest.Check(t, w.table.Sync())
	w.want(false, "a member", w.other, w.own, first)
}

// connect returns both ends of a connection to a port in the range.
func (w *world) connect(from, at string, to netip.Addr) (dialed, accepted net.Conn) {
	var l net.Listener
	address := netip.AddrPortFrom(to, first+1)
	w.want(true, "a machine", from, to, first)
	linuxtest.Check(w.T, w.In(at, func() (err error) {
		l, err = net.Listen("tcp", address.String())
		return err
	}))
	defer l.Close()

	dialed, err := w.Dial(from, "tcp", address)
	linuxtest.Check(w.T, err)
	accepted, err = l.Accept()
	linuxtest.Check(w.T, err)
	w.T.Cleanup(func() {
		dialed.Close()
		accepted.Close()
	})
	return dialed, accepted
}

func TestDataUsesOnlyTheTunnel(t *testing.T) {
	w := newWorld(t)
	ownDialed, otherAccepted := w.connect(w.Machine, w.other, w.partner)
	otherDialed, ownAccepted := w.connect(w.other, w.Machine, w.own)
	flows := func(want bool) {
		var all sync.WaitGroup
		for from, to := range map[net.Conn]net.Conn{
			ownDialed: otherAccepted, otherAccepted: ownDialed, otherDialed: ownAccepted, ownAccepted: otherDialed,
		} {
			fmt.Fprint(from, "x")
			linuxtest.Check(t, to.SetReadDeadline(time.Now().Add(linuxtest.Patience)))
			all.Go(func() {
				if _, err := to.Read(make([]byte, 1)); os.IsTimeout(err) == want {
					t.Errorf("data from %s to %s should flow: %v; got %v", from.LocalAddr(), to.LocalAddr(), want, err)
				}
			})
		}
		all.Wait()
	}
	linuxtest.Check(t, w.table.Sync())
	flows(true)

	w.table.Partners = func() []netip.Addr { return nil }
	linuxtest.Check(t, w.table.Sync())
	w.Sh("ip link delete slwg")
	w.routeOut("2001:db8:7::2")
	w.routeIn("2001:db8:7::1", w.partner)
	w.want(true, "the partner on the LAN", w.other, w.own, last+1)
	flows(false)
}

func TestTheTableLastsUntilItIsPurged(t *testing.T) {
	w := newWorld(t)
	linuxtest.Check(t, w.table.Sync())
	want := w.Ruleset("ip6 " + tableName)
	w.Reload()
	for _, harm := range []string{"true", "nft flush ruleset"} {
		w.Sh(harm)
		linuxtest.Check(t, w.newTable(w.partner).Sync())
		if got := w.Ruleset("ip6 " + tableName); got == "" || got != want {
			t.Errorf("after %q and a restart:\n%s\nwant\n%s", harm, got, want)
		}
	}

	linuxtest.Check(t, w.table.Purge())
	w.want(true, "a pod", w.Pods[0].Space, w.own, first)
}
