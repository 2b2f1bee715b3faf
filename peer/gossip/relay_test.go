package gossip

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/netip"
	"testing"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/netutil"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer/identity"
)

func echoToUsers(cfg *TransportConfig) {
	cfg.User = func(ctx context.Context, conn *tls.Conn, known func()) {
		known()
		defer context.AfterFunc(ctx, func() { conn.NetConn().Close() })()
		_, _ = io.Copy(conn, conn)
	}
}

func relayTo(numbers ...int) func(*TransportConfig) {
	return func(cfg *TransportConfig) {
		echoToUsers(cfg)
		cfg.Relay = func() (to []crdt.MachineID, on bool) {
			for _, n := range numbers {
				to = append(to, keyID(n))
			}
			return to, true
		}
	}
}

// visit connects as a person, and checks which machine has the other end of TLS.
func visit(t *testing.T, at *stream, want int) *tls.Conn {
	t.Helper()
	config, err := identity.UserConfig(testKey(99))
	if err != nil {
		t.Fatal(err)
	}
	conn, err := tls.Dial("tcp", at.addr(), config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })

	_ = conn.SetDeadline(time.Now().Add(20 * time.Second))
	if key, _ := identity.PeerKey(conn.ConnectionState()); identity.IDOf(key) != keyID(want) {
		t.Fatalf("the person talks to %s, want machine %d", identity.IDOf(key), want)
	}
	return conn
}

func TestAPersonIsPassedOnToAMachineThatAnswers(t *testing.T) {
	b, trust := &book{}, admit(1, 2, 3, 4)
	hung, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer hung.Close()
	b.set(keyID(4), uint16(hung.Addr().(*net.TCPAddr).Port))
	first, second := startStream(t, 1, b, trust, echoToUsers), startStream(t, 2, b, trust, echoToUsers)
	member := startStream(t, 3, b, trust, relayTo(4, 1, 2))

	conn, payload := visit(t, member, 1), make([]byte, 4*maxGuestBytes)
	go conn.Write(payload)
	if _, err := io.ReadFull(conn, make([]byte, len(payload))); err != nil {
		t.Error(err)
	}

	if err := first.Reach(t.Context(), keyID(3)); err != nil {
		t.Errorf("another machine can't reach the one that passes people on: %v", err)
	}

	first.stop()
	visit(t, member, 2)
	second.stop()
	visit(t, member, 3) // which says that it reaches none
}

func TestAPersonIsNotPassedOnToAForgedAddress(t *testing.T) {
	b, trust := &book{}, admit(1, 2, 3)
	b.set(keyID(1), startStream(t, 2, b, trust, echoToUsers).Port())
	visit(t, startStream(t, 3, b, trust, relayTo(1)), 3)
}

func TestPassedOnConnectionsAreBounded(t *testing.T) {
	open := func(r *splicer) (ended chan struct{}) {
		near, _ := net.Pipe()
		far, _ := net.Pipe()
		ended = make(chan struct{})
		go func() {
			defer close(ended)
			r.splice(t.Context(), netip.Addr{}, near, far)
		}()
		return ended
	}

	<-open(&splicer{places: netutil.NewLobby(1), idle: time.Millisecond})

	crowded := &splicer{places: netutil.NewLobby(1), idle: time.Hour}
	select {
	case <-open(crowded):
	case <-open(crowded):
	}
}

// The address that worked last is silent now, and it takes a while to find the machine again.
func TestAPersonIsPassedOnAlthoughTheLastAddressIsStale(t *testing.T) {
	b, trust := &book{}, admit(1, 2)
	manager := startStream(t, 1, b, trust, echoToUsers)
	hung, err := net.Listen("tcp", loopback.String())
	if err != nil {
		t.Fatal(err)
	}
	defer hung.Close()

	member := startStream(t, 2, b, trust, func(c *TransportConfig) {
		relayTo(1)(c)
		c.Lookup = func(crdt.MachineID) []string {
			syncs.After(t.Context(), 1200*time.Millisecond) // the latency of a far way
			return []string{manager.addr()}
		}
	})
	member.paths.routes.update(keyID(1), func(r *route) { r.address = hung.Addr().String() })
	visit(t, member, 1)
}
