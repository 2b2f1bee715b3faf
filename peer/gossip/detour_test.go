package gossip

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"starling.dev/starling/internal/syncs"
)

// eventually polls, for states that no callback reports.
func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testDeadline)
	defer cancel()
	for !ok() {
		if !syncs.After(ctx, 10*time.Millisecond) {
			t.Fatalf("waited %s for: %s", testDeadline, what)
		}
	}
}

// behindNAT advertises an address at which nothing listens.
func behindNAT(front *node) func(*MembershipConfig) {
	return func(c *MembershipConfig) {
		c.Advertise, c.Known = netip.MustParseAddr("127.0.9.9"), []Known{front.row()}
	}
}

func TestProbesReachMachinesBehindNAT(t *testing.T) {
	front := startNode(t, 1, nil)
	all := []*node{front, startNode(t, 2, behindNAT(front)), startNode(t, 3, behindNAT(front))}

	for _, from := range all {
		for _, to := range all {
			id := to.cfg.Self.ID
			eventually(t, from.cfg.Self.Name+" probes "+to.cfg.Self.Name, func() bool {
				for _, n := range all {
					n.connect()
				}
				return from == to || from.Probe(t.Context(), id) == nil
			})
		}
	}
	if link := PathsOf(all[1].stream.Transport).Link(keyID(3)); link.Carrier != keyID(1) {
		t.Errorf("between the two homes: %+v", link)
	}
}

// udpGate forwards packets to an address while it is open.
func udpGate(t *testing.T, to netip.AddrPort, open *atomic.Bool) netip.AddrPort {
	socket, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(loopback))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })

	go func() {
		buffer := make([]byte, maxPacket)
		for {
			n, err := socket.Read(buffer)
			if err != nil {
				return
			}
			if open.Load() {
				_, _ = socket.WriteToUDPAddrPort(buffer[:n], to) // like any packet, it may be lost
			}
		}
	}()
	return socket.LocalAddr().(*net.UDPAddr).AddrPort()
}

func TestPacketsUseConnectionWhileUDPIsBlocked(t *testing.T) {
	all := startMachines(t, 2, &cut{}, fastStreams(), fast())
	from, to := all[0], all[1]
	from.waitConnected(t, all, true)

	var open atomic.Bool
	gated := to.row()
	gated.Addr = udpGate(t, to.Addr(), &open)
	link := func() Link {
		from.table.mu.Lock()
		from.table.known[gated.ID] = gated // gossip may restore the real address
		from.table.mu.Unlock()
		return PathsOf(from.stream.Transport).Link(gated.ID)
	}

	eventually(t, "UDP is reported as blocked", func() bool { return link().NoUDP })
	eventually(t, "a probe is answered", func() bool { return link().NoUDP && from.Probe(t.Context(), gated.ID) == nil })
	eventually(t, "the link names the packets' address", func() bool { return link().PacketsTo == gated.Addr.Addr() })
	open.Store(true)
	eventually(t, "UDP is used again", func() bool { return !link().NoUDP })
}
