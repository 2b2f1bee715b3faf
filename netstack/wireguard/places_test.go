//go:build system

package wireguard

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// testPaths gives a machine the links that a test sets, and connections over the loopback link.
type testPaths struct {
	self   *machine
	dials  atomic.Int32
	blames atomic.Int32

	mu       sync.Mutex // guards the fields below
	other    *machine
	link     Link
	carrier  string
	connects Link       // the link after Connect
	spliced  []net.Conn // the carrier's sides of the connections that this machine has dialled
}

func (p *testPaths) Link(string) Link {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.link
}

func (p *testPaths) Connect(context.Context, string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.link = p.connects; !p.link.Connected {
		return errors.New("not reached")
	}
	return nil
}

func (p *testPaths) Dial(context.Context, string) (net.Conn, string, error) {
	p.dials.Add(1)
	near, left, err := tcpPair()
	if err != nil {
		return nil, "", err
	}
	right, far, err := tcpPair()
	if err != nil {
		return nil, "", errors.Join(err, near.Close(), left.Close())
	}
	splice := func(to, from net.Conn) {
		_, err := io.Copy(to, from)
		if err == nil { // a carrier that has died tells nobody
			to.Close()
		}
	}
	go splice(left, right)
	go splice(right, left)

	p.mu.Lock()
	p.spliced = append(p.spliced, left, right)
	other, carrier := p.other, p.carrier
	p.mu.Unlock()

	other.current.Load().Accept(p.self.name, far, carrier)
	return near, carrier, nil
}

// tcpPair returns both ends of a TCP connection. Unlike a [net.Pipe], it buffers writes.
func tcpPair() (near, far net.Conn, err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, nil, err
	}
	defer l.Close()
	if near, err = net.Dial("tcp", l.Addr().String()); err != nil {
		return nil, nil, err
	}
	far, err = l.Accept()
	return near, far, err
}

func (p *testPaths) Blame(net.Conn) { p.blames.Add(1) }

// set changes the machine's link to the other one, and tells its device.
func (p *testPaths) set(link Link) {
	p.mu.Lock()
	p.link = link
	p.mu.Unlock()
	p.self.device.LinkChanged(p.other.name)
}

// replaceCarrier makes the connections fall silent, and gives later ones another carrier.
func (p *testPaths) replaceCarrier(name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.carrier = name
	for _, conn := range p.spliced {
		_ = conn.SetDeadline(time.Unix(1, 0))
	}
}

var (
	carried  = Link{Connected: true, Carried: true}
	calledBy = Link{Connected: true}
)

func dialledAt(address string) Link { return Link{Connected: true, Addr: netip.MustParseAddr(address)} }

// places returns two machines with the same private address, each behind a masquerading router. The routers have the
// addresses 203.0.113.1 and .2, and drop all packets to them.
func places(t *testing.T) (a, b *machine, routers [2]string) {
	t.Parallel()
	var machines [2]*machine
	for i := range routers {
		inside := space(t, "machine")
		routers[i] = space(t, "router")
		connect(t, inside, "lan", "192.168.1.2/24", routers[i], "in", "192.168.1.1/24")
		run(t, inside, "ip route add default via 192.168.1.1")
		run(t, routers[i], `echo 1 >/proc/sys/net/ipv4/ip_forward; nft -f - <<-"END"
			table ip nat {
				chain pre { type nat hook prerouting priority dstnat; }
				chain post { type nat hook postrouting priority srcnat; oifname "out" masquerade random; }
				chain in { type filter hook input priority 0; policy drop; }
			}
			END`)
		machines[i] = newMachine(t, i+1, inside, "192.168.1.2")
	}
	connect(t, routers[0], "out", "203.0.113.1/24", routers[1], "out", "203.0.113.2/24")

	a, b = machines[0], machines[1]
	for _, ends := range [][2]*machine{{a, b}, {b, a}} {
		paths := &testPaths{self: ends[0], other: ends[1], carrier: "m3"}
		ends[0].paths = paths
		ends[0].restart(ends[1])
	}
	return a, b, routers
}

// openPort makes a router pass WireGuard's port to its machine.
func openPort(t *testing.T, router string) {
	run(t, router, "nft add rule ip nat pre iifname out udp dport 51820 dnat to 192.168.1.2")
}

func (m *machine) restart(peer *machine) {
	facts, _ := m.device.Facts()
	m.stop()
	// A child of another test may hold the files of a device in this process for a moment.
	until(m.t, "the device is gone", func() bool {
		_, err := try(m.path, "ip link show slwg || ss -Hlnu 'sport = :51820' | grep .")
		return facts.Kind == "kernel" || err != nil
	})
	m.start()
	m.meet(peer)
}

func (m *machine) setLink(link Link) { m.paths.(*testPaths).set(link) }

func (m *machine) dials() int32 { return m.paths.(*testPaths).dials.Load() }

// tunnel returns the machine's only tunnel.
func (m *machine) tunnel() Tunnel {
	m.t.Helper()
	list, err := m.device.Tunnels()
	check(m.t, err)
	return list[0]
}

// awaitCarrier waits until both machines reach each other through a carrier.
func awaitCarrier(t testing.TB, a, b *machine, carrier string) {
	t.Helper()
	untilWithin(t, time.Minute, "the tunnel is carried by "+carrier, func() bool {
		return a.reaches(b) && b.reaches(a) && a.tunnel().Carrier == carrier && b.tunnel().Carrier == carrier
	})
}

// awaitDirect waits until both machines reach each other through their routers, and have nothing left to watch.
func awaitDirect(t *testing.T, a, b *machine) {
	t.Helper()
	untilWithin(t, time.Minute, "the tunnel is direct", func() bool { return b.reaches(a) && a.isIdle() && b.isIdle() })
	if there, back := a.tunnel().Seen.String(), b.tunnel().Seen.Addr().String(); there != "203.0.113.2:51820" || back != "203.0.113.1" {
		t.Errorf("the endpoints are %s and %s, want those of the routers", there, back)
	}
}

func (m *machine) isIdle() bool {
	s := m.device.steering
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.watches) == 0
}

func TestTunnelBetweenTwoNATsIsCarried(t *testing.T) {
	a, b, _ := places(t)
	// A firewall that accepts no more than Starling asks for.
	run(t, a.path, `nft -f - <<-"END"
		table inet strict {
			chain in {
				type filter hook input priority 0; policy drop;
				ct state established accept; udp dport 51820 accept; iifname "slwg" accept;
			}
		}
		END`)
	a.setLink(carried)
	b.setLink(carried)
	awaitCarrier(t, a, b, "m3")

	a.meet(b)
	if facts, _ := a.device.Facts(); facts.MTU != 1420 || !a.tunnel().Forwarded {
		t.Errorf("after the peers were set again: MTU %d, want 1420, and a forwarded tunnel: %+v", facts.MTU, a.tunnel())
	}
	run(t, a.path, fmt.Sprintf("ping -6 -c1 -W10 -M do -s %d %s", 1420-48, b.inside))

	a.paths.(*testPaths).replaceCarrier("m4")
	b.paths.(*testPaths).replaceCarrier("m4")
	awaitCarrier(t, a, b, "m4")
	if a.paths.(*testPaths).blames.Load()+b.paths.(*testPaths).blames.Load() == 0 {
		t.Error("neither end has blamed the silent carrier")
	}

	b.restart(a)
	awaitCarrier(t, a, b, "m4")
}

// In a large cluster most pairs have no connection, so nothing says that their link is carried.
func TestStalledTunnelFindsItsLink(t *testing.T) {
	a, b, _ := places(t)
	paths := a.paths.(*testPaths)
	paths.mu.Lock()
	paths.connects = carried
	paths.mu.Unlock()

	awaitCarrier(t, a, b, "m3")
}

func TestBusyTunnelLeavesItsCarrier(t *testing.T) {
	a, b, routers := places(t)
	a.setLink(carried)
	b.setLink(carried)
	awaitCarrier(t, a, b, "m3")

	var flood sync.WaitGroup
	defer flood.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for _, ends := range [][2]*machine{{a, b}, {b, a}} {
		flood.Go(func() {
			for ctx.Err() == nil {
				_, _ = try(ends[0].path, fmt.Sprintf("ping -6 -q -w1 -i0.005 %s", ends[1].inside))
			}
		})
	}

	openPort(t, routers[1])
	a.setLink(dialledAt("203.0.113.2"))
	b.setLink(calledBy)
	awaitDirect(t, a, b)
}

// The machine can be dialled now, but its port for WireGuard is still closed.
func TestTunnelKeepsItsForwarderIfTheDirectPathFails(t *testing.T) {
	a, b, routers := places(t)
	a.setLink(carried)
	b.setLink(carried)
	awaitCarrier(t, a, b, "m3")

	run(t, routers[1], "nft add rule ip nat in udp dport 51820 counter")
	a.setLink(dialledAt("203.0.113.2"))
	until(t, "a tries the direct path", func() bool {
		a.reaches(b)
		out, err := try(routers[1], "nft list chain ip nat in")
		return err == nil && !strings.Contains(string(out), "packets 0 ")
	})
	awaitCarrier(t, a, b, "m3")
}

// An end whose forwarder is left over after a direct handshake must not return to it, or the other end would follow.
func TestDirectHandshakeCountsWithoutEchoes(t *testing.T) {
	a, b, routers := places(t)
	openPort(t, routers[1])
	a.setLink(dialledAt("203.0.113.2"))
	awaitDirect(t, a, b)
	for _, m := range []*machine{a, b} {
		run(t, m.path, `nft 'add table inet mute; add chain inet mute in { type filter hook input priority 0; }
			add rule inet mute in icmpv6 type echo-request drop'`)
	}

	near, far := net.Pipe()
	check(t, near.SetReadDeadline(time.Now().Add(patience)))
	b.device.Accept(a.name, far, "m3")
	if n, err := near.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("read %d bytes (%v), want the connection closed unused", n, err)
	}
}

// b advertises its private address behind a cloud's 1:1 NAT, and a is at home.
func TestMachineIsReachedWhereItAnswers(t *testing.T) {
	a, b, routers := places(t)
	openPort(t, routers[1])
	a.setLink(dialledAt("203.0.113.2"))
	b.setLink(calledBy)
	awaitDirect(t, a, b)

	// The home's address changes, and a connects again.
	run(t, routers[0], "ip addr del 203.0.113.1/24 dev out; ip addr add 203.0.113.7/24 dev out")
	a.setLink(dialledAt("203.0.113.2"))
	until(t, "b follows a", func() bool { return b.reaches(a) })
	run(t, routers[0], "ip addr del 203.0.113.7/24 dev out; ip addr add 203.0.113.1/24 dev out")

	// b's computer restarts, so it knows neither the session nor where a is.
	b.stop()
	run(t, b.path, "ip link del slwg || true")
	b.restart(a)
	a.setLink(dialledAt("203.0.113.2"))
	awaitDirect(t, a, b)

	// A direct tunnel that works is kept, even if connections need a carrier.
	a.setLink(carried)
	b.setLink(carried)
	awaitDirect(t, a, b)
	if a.dials()+b.dials() != 0 {
		t.Errorf("%d and %d connections were dialled for a tunnel that works directly", a.dials(), b.dials())
	}
}

// The kernel's device outlives the process whose forwarder it points at.
func TestDeadForwarderIsReplaced(t *testing.T) {
	a, b, _ := places(t)
	check(t, a.device.point(b.name, netip.MustParseAddrPort("127.0.0.1:9"), false))
	a.meet(b)
	awaitCarrier(t, a, b, "m3")
}

func TestConnectionsOfOthersAreClosed(t *testing.T) {
	a, b, _ := places(t)
	isClosed := func(conn net.Conn) bool {
		_ = conn.SetReadDeadline(time.Now().Add(patience))
		_, err := io.Copy(io.Discard, conn)
		return err == nil
	}

	near, far := net.Pipe()
	a.device.Accept("stranger", far, "")
	if !isClosed(near) {
		t.Error("the connection of a machine that is no peer stays open")
	}

	near, far = net.Pipe()
	a.device.Accept(b.name, far, "")
	a.meet()
	if !isClosed(near) || !a.isIdle() {
		t.Error("the connection of a peer that was removed stays open")
	}
}
