package gossip

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"testing"
	"time"

	"starling.dev/starling/peer/identity"
)

// Silent connections, at any stage of the handshake, don't keep members out, even if all come
// from the same host.
func TestSilenceKeepsNobodyOut(t *testing.T) {
	b, trust := &book{}, admit(1, 2)
	s := startStream(t, 1, b, trust, func(c *TransportConfig) {
		c.Join = func(_ context.Context, secure *tls.Conn) { _, _ = io.Copy(io.Discard, secure) }
	})
	conf, err := identity.JoinConfig(testKey(99))
	if err != nil {
		t.Fatal(err)
	}
	for i := range 2 * maxGuests {
		c, err := net.Dial("tcp", s.addr())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if i%2 == 0 {
			continue
		}
		_ = tls.Client(c, conf).Handshake() // fails if the connection was closed for a newer one
	}
	if n := s.lobby.Len(); n > maxGuests {
		t.Errorf("%d connections wait, want %d at most", n, maxGuests)
	}
	if _, err := startStream(t, 2, b, trust, nil).Ping(t.Context(), keyID(1)); err != nil {
		t.Error(err)
	}
}

// The amount that a peer can send before it is authenticated is limited.
func TestStrangerSendsLittle(t *testing.T) {
	s := startStream(t, 1, &book{}, admit(1), nil)
	c, err := net.Dial("tcp", s.addr())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.SetDeadline(time.Now().Add(testDeadline)); err != nil {
		t.Fatal(err)
	}
	// A ClientHello of 60,000 bytes, in pieces.
	piece := append([]byte{22, 3, 1, 0x10, 0}, make([]byte, 0x1000)...)
	copy(piece[5:], []byte{1, 0, 0xea, 0x60})
	sent := 0
	for ; sent <= 2*maxGuestBytes; sent += len(piece) {
		if _, err := c.Write(piece); err != nil {
			break
		}
		clear(piece[5:9])
	}
	if _, err := io.Copy(io.Discard, c); isTimeout(err) {
		t.Errorf("the connection is open after %d bytes", sent)
	}
}

func isTimeout(err error) bool {
	e, ok := err.(net.Error)
	return ok && e.Timeout()
}
