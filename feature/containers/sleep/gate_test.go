//go:build system

package sleep

import (
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/linuxtest"
)

var check = linuxtest.Check

const patience = 30 * time.Second

// openGate opens and runs the gate of the first pod. stop ends it, as the end of a peer does.
func openGate(t *testing.T, w *linuxtest.World) (g *Gate, stop func()) {
	t.Helper()
	check(t, w.In(w.Machine, func() (err error) {
		g, err = OpenGate(w.Pods[0].Space, netstack.HostLink("m", w.Pods[0].Name))
		return err
	}))

	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- g.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		check(t, <-ended)
		g.Close()
	})
	t.Cleanup(stop)
	return g, stop
}

// ask connects from a namespace in the background, and delivers the answer or the error.
func ask(w *linuxtest.World, from string, to netip.AddrPort) <-chan string {
	answer := make(chan string, 1)
	go func() {
		var text []byte
		err := w.In(from, func() error {
			conn, err := net.DialTimeout("tcp", to.String(), patience)
			if err != nil {
				return err
			}
			defer conn.Close()
			text, err = io.ReadAll(conn)
			return err
		})
		if err != nil {
			text = []byte(err.Error())
		}
		answer <- string(text)
	}()
	return answer
}

func awaitKnock(t *testing.T, g *Gate) {
	t.Helper()
	select {
	case <-g.Knocked():
	case <-time.After(patience):
		t.Fatal("no connection waits")
	}
}

func TestAHeldConnectionGetsInWithoutRepeatingItsSYN(t *testing.T) {
	for _, family := range []string{"IPv6", "IPv4"} {
		t.Run(family, func(t *testing.T) {
			w := linuxtest.New(t, 1)
			client, from, to := w.Stranger(), "2001:db8:7::2", w.Pods[0].Address
			if family == "IPv4" {
				client, from, to = w.Machine, "::ffff:"+linuxtest.LAN4.String(), w.Pods[0].IPv4
				w.Sh("ip route replace " + to.String() + " dev " + netstack.HostLink("m", "pod0") + " src " + linuxtest.LAN4.String())
			}
			g, _ := openGate(t, w)
			check(t, g.Hold([]uint16{80}))

			answer := ask(w, client, netip.AddrPortFrom(to, 80))
			awaitKnock(t, g)
			if got := g.Awaited(); !slices.Equal(got, []uint16{80}) {
				t.Errorf("connections wait at %v", got)
			}

			w.ShIn(client, `nft 'add table inet once; add chain inet once out { type filter hook output priority 0; };
				add rule inet once out tcp flags syn drop'`)
			w.Serve(0, 80)
			check(t, g.Release([]uint16{80}))
			if got, want := <-answer, "pod0 "+from; got != want {
				t.Errorf("the client gets %q, want %q", got, want)
			}
		})
	}
}

func TestOnlyOutsideConnectionsToHeldPortsWait(t *testing.T) {
	w := linuxtest.New(t, 2)
	pod := w.Pods[0]
	w.Serve(0, 80)
	g, _ := openGate(t, w)
	check(t, g.Hold([]uint16{80}))

	_, _, err := w.Ask(pod.Space, netip.AddrPortFrom(pod.Address, 80))
	check(t, err)
	if n, err := g.Attempts(); n != 0 || err != nil {
		t.Errorf("a connection from inside counts as %d attempts, %v", n, err)
	}

	if _, _, err := w.Ask(w.Pods[1].Space, netip.AddrPortFrom(pod.Address, 81)); !errors.Is(err, unix.ECONNREFUSED) {
		t.Errorf("a closed port answers with %v", err)
	}
	if n, err := g.Attempts(); n != 1 || err != nil || len(g.Knocked()) > 0 {
		t.Errorf("it counts as %d attempts and %d knocks, %v", n, len(g.Knocked()), err)
	}
}

func TestTheNextGateAdoptsHeldPorts(t *testing.T) {
	w := linuxtest.New(t, 2)
	g, stop := openGate(t, w)
	check(t, g.Hold([]uint16{80}))
	stop()

	answer := ask(w, w.Pods[1].Space, netip.AddrPortFrom(w.Pods[0].Address, 80))
	g, _ = openGate(t, w)
	awaitKnock(t, g)
	w.Serve(0, 80)
	check(t, g.Release(g.Held()))
	if got, want := <-answer, "pod0 "+w.Pods[1].Address.String(); got != want {
		t.Errorf("the client gets %q, want %q", got, want)
	}

	check(t, g.Remove())
	if exists, err := GateExists(w.Pods[0].Space); exists || err != nil {
		t.Errorf("the table still exists: %v, %v", exists, err)
	}
}

// A pod falls asleep by holding its ports, and then comparing the attempts. So a connection that got in must have been counted.
func TestNoConnectionSlipsPastHoldUncounted(t *testing.T) {
	w := linuxtest.New(t, 2)
	w.Serve(0, 80)
	g, _ := openGate(t, w)
	for round := range uint64(100) {
		before, err := g.Attempts()
		check(t, err)
		answer := ask(w, w.Pods[1].Space, netip.AddrPortFrom(w.Pods[0].Address, 80))
		for range round % 10 { // varies which of the two comes first
			_, _ = g.Listening()
		}
		check(t, g.Hold([]uint16{80}))
		after, err := g.Attempts()
		check(t, err)

		if after == before {
			awaitKnock(t, g)
		}
		check(t, g.Release([]uint16{80}))
		if got, want := <-answer, "pod0 "+w.Pods[1].Address.String(); got != want {
			t.Fatalf("round %d: the client gets %q, want %q", round, got, want)
		}
	}
}

func TestClientsAreThoseFromOutsideToAListeningPort(t *testing.T) {
	w := linuxtest.New(t, 3)
	pod := w.Pods[0]
	for _, at := range []struct{ space, address string }{{pod.Space, ":80"}, {pod.Space, "[::1]:81"}, {w.Pods[2].Space, ":80"}} {
		check(t, w.In(at.space, func() error {
			l, err := net.Listen("tcp", at.address)
			t.Cleanup(func() { l.Close() })
			return err
		}))
	}
	for _, way := range [][2]int{{1, 0}, {0, 0}, {0, 2}} {
		conn, err := w.Dial(w.Pods[way[0]].Space, "tcp", netip.AddrPortFrom(w.Pods[way[1]].Address, 80))
		check(t, err)
		defer conn.Close()
	}

	g, _ := openGate(t, w)
	ports, err := g.Listening()
	check(t, err)
	clients, err := g.Clients(ports)
	if !slices.Equal(ports, []uint16{80}) || !slices.Equal(clients, []netip.Addr{w.Pods[1].Address}) {
		t.Errorf("the ports are %v, and the clients %v, %v", ports, clients, err)
	}
}

// A pod with NET_ADMIN can log and drop the SYNs of a port that the gate doesn't hold.
func TestASYNThatComesBackIsNotSentAgain(t *testing.T) {
	w := linuxtest.New(t, 2)
	g, _ := openGate(t, w)
	check(t, g.Hold([]uint16{80}))
	ask(w, w.Pods[1].Space, netip.AddrPortFrom(w.Pods[0].Address, 80))
	awaitKnock(t, g)
	w.ShIn(w.Pods[1].Space, `nft 'add table inet once; add chain inet once out { type filter hook output priority 0; };
		add rule inet once out tcp flags syn drop'`)

	g.mu.Lock()
	syn := slices.Collect(maps.Values(g.waiting))[0]
	g.held = nil
	g.mu.Unlock()

	before, err := g.Attempts()
	check(t, err)
	for range 10 {
		g.take(slices.Clone(syn))
	}
	if after, err := g.Attempts(); after > before+1 || err != nil {
		t.Errorf("the SYN has arrived %d more times, %v", after-before, err)
	}
}

func TestRestoreHoldsThePortsAgainAfterAFlush(t *testing.T) {
	w := linuxtest.New(t, 2)
	g, _ := openGate(t, w)
	check(t, g.Hold([]uint16{80}))
	w.ShIn(w.Pods[0].Space, "nft flush ruleset")
	check(t, g.Restore())

	answer := ask(w, w.Pods[1].Space, netip.AddrPortFrom(w.Pods[0].Address, 80))
	awaitKnock(t, g)
	w.Serve(0, 80)
	check(t, g.Release([]uint16{80}))
	if got, want := <-answer, "pod0 "+w.Pods[1].Address.String(); got != want {
		t.Errorf("the client gets %q, want %q", got, want)
	}
}
