//go:build system

package wireguard

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// pair returns two machines on a LAN that carries only UDP over IPv4.
func pair(t *testing.T) (a, b *machine) {
	x, y := space(t, "a"), space(t, "b")
	connect(t, x, "lan", "10.0.0.1/24", y, "lan", "10.0.0.2/24")
	for _, s := range []string{x, y} {
		run(t, s, `nft -f - <<-"END"
			table inet onlyudp {
				chain in { type filter hook input priority 0; iifname "lan" meta nfproto ipv6 drop; iifname "lan" meta l4proto != udp drop; }
				chain out { type filter hook output priority 0; oifname "lan" meta nfproto ipv6 drop; oifname "lan" meta l4proto != udp drop; }
			}
			END`)
	}
	return newMachine(t, 1, x, "10.0.0.1"), newMachine(t, 2, y, "10.0.0.2")
}

// TestTunnel shows that machines on a LAN without IPv6 reach each other's prefixes, with packets up
// to the device's MTU, also after one of them has restarted.
func TestTunnel(t *testing.T) {
	a, b := pair(t)
	a.meet(b)
	b.meet(a)
	until(t, "a reaches b", func() bool { return a.reaches(b) })
	if _, err := try(a.path, fmt.Sprintf("ping -6 -c1 -W2 -M do -s %d %s", 1500-overhead-48, b.inside)); err != nil {
		t.Errorf("a packet of the link's MTU: %v", err)
	}
	for _, m := range [][2]*machine{{a, b}, {b, a}} {
		list, err := m[0].device.Tunnels()
		check(t, err)
		if len(list) != 1 || list[0].Machine != m[1].name || !list[0].Works(time.Now()) || list[0].Sent == 0 {
			t.Errorf("%s says %+v of a tunnel that works", m[0].name, list)
		}
	}
	b.stop()
	b.start()
	b.meet(a)
	until(t, "a reaches b, which has started again", func() bool { return a.reaches(b) })
	// Peers can be removed.
	a.meet()
	if list, err := a.device.Tunnels(); len(list) != 0 || err != nil {
		t.Errorf("tunnels %v, %v after the last peer went", list, err)
	}
	if a.reaches(b) {
		t.Error("a peer that was taken away is reached")
	}
}

// TestBehindNAT shows that b reaches a behind a NAT once a has sent a packet.
func TestBehindNAT(t *testing.T) {
	x, nat, y := space(t, "a"), space(t, "nat"), space(t, "b")
	connect(t, x, "lan", "192.168.1.2/24", nat, "in", "192.168.1.1/24")
	connect(t, nat, "out", "203.0.113.1/24", y, "lan", "203.0.113.2/24")
	run(t, x, "ip route add default via 192.168.1.1")
	run(t, nat, `echo 1 >/proc/sys/net/ipv4/ip_forward
		nft 'add table ip nat; add chain ip nat post { type nat hook postrouting priority srcnat; }; add rule ip nat post oifname out masquerade random'`)
	a, b := newMachine(t, 1, x, "192.168.1.2"), newMachine(t, 2, y, "203.0.113.2")
	b.meet(a)
	a.meet(b)
	until(t, "b reaches a", func() bool { return b.reaches(a) })
	list, err := b.device.Tunnels()
	check(t, err)
	if got := list[0].Seen.Addr().String(); got != "203.0.113.1" {
		t.Errorf("b sees a at %s, want the NAT's address", got)
	}
	// Setting the same peers again keeps the learned endpoint.
	b.meet(a)
	if !b.reaches(a) {
		t.Error("b has forgotten where a is")
	}
}

// TestBrokenTunnelIsSeen shows that both ends notice a tunnel that a firewall blocks in one
// direction, and that only one of them hears the other.
func TestBrokenTunnelIsSeen(t *testing.T) {
	a, b := pair(t)
	run(t, b.path, `nft 'add rule inet onlyudp in iifname lan udp dport 51820 drop'`)
	a.meet(b)
	b.meet(a)
	until(t, "a hears b", func() bool { return a.hears(b) })
	if b.hears(a) {
		t.Error("b hears a through a closed firewall")
	}
	for _, m := range []*machine{a, b} {
		list, err := m.device.Tunnels()
		check(t, err)
		if len(list) != 1 || list[0].Works(time.Now()) {
			t.Errorf("%s takes the tunnel for a working one: %+v", m.name, list)
		}
	}
}

// The end that sends all keepalives of an idle tunnel receives nothing.
func TestIdleTunnelIsNotTakenForBroken(t *testing.T) {
	a, b := pair(t)
	a.meet(b)
	b.meet(a)
	until(t, "a reaches and hears b", func() bool { return a.reaches(b) && a.hears(b) })

	a.device.mu.Lock()
	last := a.device.heard[b.private.PublicKey()]
	last.at = last.at.Add(-silence)
	a.device.heard[b.private.PublicKey()], a.device.sample = last, sample{}
	a.device.mu.Unlock()

	until(t, "the tunnel is reported to work", func() bool {
		list, err := a.device.Probe(t.Context())
		check(t, err)
		return list[0].Works(time.Now())
	})
}

// A socket that is opened again loses packets. It may also lose its port, since a child process holds the old socket until its exec.
func TestChangeOfPeersKeepsTheSockets(t *testing.T) {
	a, b := pair(t)
	a.useProcess()
	sockets := func() string {
		out, err := try(a.path, `ss -Hlnue 'sport = :51820' | grep -o 'ino:[0-9]*' | sort`)
		check(t, err)
		return string(out)
	}

	before := sockets()
	a.meet(b)
	if after := sockets(); before == "" || after != before {
		t.Errorf("the sockets changed from %q to %q", before, after)
	}
}

// TestDeviceIsRepaired shows that Repair restores a deleted link with its peers.
func TestDeviceIsRepaired(t *testing.T) {
	a, b := pair(t)
	a.meet(b)
	b.meet(a)
	until(t, "a reaches b", func() bool { return a.reaches(b) })
	run(t, a.path, "ip link del slwg")
	until(t, "the link is made again", func() bool {
		check(t, a.device.Repair())
		_, err := try(a.path, "ip link show slwg up mtu 1420 2>/dev/null || ip link show slwg")
		return err == nil
	})
	run(t, a.path, fmt.Sprintf("ip -6 route replace fd00:2::/96 dev slwg src %s", a.inside))
	until(t, "a reaches b again", func() bool { return a.reaches(b) })
	run(t, a.path, "ip link set slwg down mtu 1300")
	check(t, a.device.Repair())
	if out, err := try(a.path, "ip -o link show slwg"); err != nil || !strings.Contains(string(out), "mtu 1420") || !strings.Contains(string(out), "UP") {
		t.Errorf("%s (%v)", out, err)
	}
}

func TestOff(t *testing.T) {
	a, _ := pair(t)
	for range 2 {
		_, err := a.device.Ensure(Off)
		check(t, err)
	}
	if _, err := try(a.path, "ip link show slwg"); err == nil {
		t.Error("the link is still there")
	}
	check(t, a.device.SetPeers(nil))
	if err := a.device.SetPeers([]Peer{{}}); err == nil {
		t.Error("a device that is off takes peers")
	}
	facts, err := a.device.Ensure(On)
	check(t, err)
	if facts.MTU != 1420 || facts.Port != DefaultPort || facts.Public != a.private.PublicKey() {
		t.Errorf("%+v", facts)
	}
}

// TestPortInUse shows that the error names the port.
func TestPortInUse(t *testing.T) {
	a, _ := pair(t)
	other, err := New(Config{Machine: a.path, Link: "other", Private: a.private, Underlay: a.device.cfg.Underlay, Log: a.device.cfg.Log})
	check(t, err)
	_, err = other.Ensure(On)
	if err == nil || !strings.Contains(err.Error(), "UDP port 51820 is in use") {
		t.Errorf("%v", err)
	}
	_, err = other.Ensure(Off)
	check(t, err)
}

func TestDeviceRegainsItsPort(t *testing.T) {
	a, b := pair(t)
	a.useProcess()
	a.meet(b)
	listens := func() bool {
		_, err := try(a.path, "ss -Hlnu 'sport = :51820' | grep .")
		return err == nil
	}

	other, err := New(Config{Machine: a.path, Link: "other", Private: a.private, Underlay: a.device.cfg.Underlay, Log: a.device.cfg.Log})
	check(t, err)
	// A late notice that its link has come up makes the device open its sockets again, at any moment until the port is taken.
	until(t, "another device has the port", func() bool {
		check(t, a.device.backend.(*process).device.Down()) // as it does when it sees its link go down
		_, err := other.Ensure(On)
		if !errors.Is(err, unix.EADDRINUSE) {
			check(t, err)
		}
		return err == nil
	})
	if err := a.device.Repair(); !errors.Is(err, unix.EADDRINUSE) {
		t.Errorf("while another device has the port: %v", err)
	}

	_, err = other.Ensure(Off)
	check(t, err)
	check(t, a.device.Repair())
	if !listens() {
		t.Error("the device does not listen on its port")
	}
}

// The kernel fragments the tunnel's packets, as under Tailscale.
func TestSmallUnderlay(t *testing.T) {
	a, b := pair(t)
	for _, m := range []*machine{a, b} {
		run(t, m.path, "ip link set lan mtu 1280")
		m.device.cfg.Underlay = func() (int, error) { return 1280, nil }
		if facts, err := m.device.Ensure(On); err != nil || facts.MTU != 1280 {
			t.Fatalf("%+v, %v", facts, err)
		}
	}
	a.meet(b)
	b.meet(a)
	until(t, "a reaches b", func() bool { return a.reaches(b) })

	until(t, "a burst arrives", func() bool {
		_, err := try(a.path, fmt.Sprintf("ping -6 -c 20 -l 20 -W 5 -s 1232 %s | grep ' 20 received'", b.inside))
		return err == nil
	})
}

func TestATakenPortIsReplacedByASpareOne(t *testing.T) {
	a, _ := pair(t)
	cfg := a.device.cfg
	cfg.Link, cfg.Spare = "other", []uint16{DefaultPort, 7948, 7949}
	d, err := New(cfg)
	check(t, err)
	for range 2 {
		if facts, err := d.Ensure(On); err != nil || facts.Port != 7948 {
			t.Errorf("got %+v, %v; want port 7948", facts, err)
		}
	}
	run(t, a.path, "ss -Hlnu 'sport = :7948' | grep .")
	_, err = d.Ensure(Off)
	check(t, err)
}

func TestAutoIsOffWhereTunnelsCannotWork(t *testing.T) {
	a, _ := pair(t)
	for name, c := range map[string]struct {
		port      uint16
		inProcess bool
	}{"port in use": {DefaultPort, false}, "not in the kernel": {1, true}} {
		cfg := a.device.cfg
		cfg.Link, cfg.Port, cfg.InProcess = "other", c.port, c.inProcess
		d, err := New(cfg)
		check(t, err)
		if facts, err := d.Ensure(Auto); err != nil || facts != (Facts{}) {
			t.Errorf("%s: %+v, %v", name, facts, err)
		}
		run(t, a.path, "! ip link show other")
	}
}

// The kernel's device works across a restart, before its peers are set again. Auto keeps no other device.
func TestAutoKeepsOnlyTheKernelsDevice(t *testing.T) {
	a, b := pair(t)
	a.meet(b)
	b.meet(a)
	until(t, "a reaches b", func() bool { return a.reaches(b) })
	a.stop()
	a.start()
	_, want := a.device.backend.(*kernel)
	facts, err := a.device.Ensure(Auto)
	check(t, err)
	if on, works := facts != (Facts{}), a.reaches(b); on != want || works != want {
		t.Errorf("in the kernel: %v, on: %v, works: %v", want, on, works)
	}
}

func TestPrefixesAreAddedAndRemoved(t *testing.T) {
	a, b := pair(t)
	all := []netip.Prefix{netip.MustParsePrefix("fd00:2::/96"), netip.MustParsePrefix("fd00:3::7/128")}
	for _, want := range [][]netip.Prefix{all[:1], all, all[1:], nil} {
		check(t, a.device.SetPeers([]Peer{{Public: b.private.PublicKey(), Prefixes: want}}))
		have, err := a.device.backend.peers()
		if err != nil || len(have) != 1 || fmt.Sprint(have[0].Prefixes) != fmt.Sprint(want) {
			t.Errorf("got %+v, %v; want %v", have, err, want)
		}
	}
}

// TestMTUFitsTheRouteToThePeers shows that the link to the other machines counts, not that of the default route.
func TestMTUFitsTheRouteToThePeers(t *testing.T) {
	x, y := space(t, "a"), space(t, "b")
	connect(t, x, "private", "192.0.2.1/24", y, "private", "192.0.2.2/24")
	a, b := newMachine(t, 1, x, "192.0.2.1"), newMachine(t, 2, y, "192.0.2.2")
	for _, tt := range []struct {
		script string
		want   int
	}{
		{"ip link set private mtu 1450", 1370},
		{"ip route add 192.0.2.2 dev private mtu 1400", 1320},
		{"ip route del 192.0.2.2; ip link set private mtu 1280", 1280},
	} {
		run(t, x, tt.script)
		a.meet(b)
		run(t, x, fmt.Sprintf("ip link show slwg | grep 'mtu %d '", tt.want))
		check(t, a.device.Repair())
		if facts, _ := a.device.Facts(); facts.MTU != tt.want {
			t.Errorf("after %q and a repair, the MTU is %d, want %d", tt.script, facts.MTU, tt.want)
		}
	}
}
