package gossip

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/peer/identity"
)

// A member can't crash others, or take their memory, with a broken state. memberlist would
// panic, or allocate memory for as many machines as a state claims to have.
func TestBrokenStateIsRefused(t *testing.T) {
	victim := startNode(t, 1, nil)
	b := &book{}
	b.set(keyID(1), victim.stream.Port())
	hostile := startStream(t, 2, b, everyone, nil)
	claim := slices.Concat([]byte{6, 0x83}, text("Nodes"), number(1<<20), text("UserStateLen"), number(0), text("Join"), []byte{0xc2})
	if checkMessage(claim) == nil {
		t.Error("a short state may hold a million machines")
	}
	for what, message := range map[string][]byte{
		"no message":       sealState(t, victim.keys.current(), 1, nil),
		"too much padding": sealState(t, victim.keys.current(), 0, bytes.Repeat([]byte{200}, 16)),
		"a million nodes":  sealState(t, victim.keys.current(), 1, claim),
	} {
		c, err := hostile.DialGossip(t.Context(), keyID(1))
		if err != nil {
			t.Fatal(err)
		}
		if err := victim.keys.exchange(c, testDeadline); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Write(message); err != nil {
			t.Fatal(err)
		}
		if err := c.SetReadDeadline(time.Now().Add(testDeadline)); err != nil {
			t.Fatal(err)
		}
		if answer, err := io.ReadAll(c); isTimeout(err) || len(answer) > 0 {
			t.Errorf("%s: answered with %d bytes, %v", what, len(answer), err)
		}
		c.Close()
	}
}

// A member can hold only some connections and streams open, and doesn't keep others out.
func TestMemberHoldsFewConnections(t *testing.T) {
	// A stream that timed out would free its connection.
	victim := startNode(t, 1, func(c *MembershipConfig) { c.Timing.Stream = testDeadline })
	dial := func(protocol string) net.Conn {
		conf, err := identity.ClientConfig(testKey(2), everyone, protocol)
		if err != nil {
			t.Fatal(err)
		}
		c, err := tls.Dial("tcp", victim.stream.addr(), conf)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		return c
	}
	streams := 0
	for range 2 * maxStreams {
		if victim.keys.exchange(dial(identity.ALPNGossip), testDeadline) == nil {
			streams++
		}
	}
	if streams != maxStreams {
		t.Errorf("one member has %d streams, want %d", streams, maxStreams)
	}
	for range maxOpen - streams {
		dial(identity.ALPNAPI)
		if _, err := victim.stream.APIListener().Accept(); err != nil {
			t.Fatal(err)
		}
	}
	last := dial(identity.ALPNAPI)
	if err := last.SetReadDeadline(time.Now().Add(testDeadline)); err != nil {
		t.Fatal(err)
	}
	if _, err := last.Read(make([]byte, 1)); err == nil || isTimeout(err) {
		t.Errorf("one member has more than %d connections: %v", maxOpen, err)
	}
	b := &book{}
	b.set(keyID(1), victim.stream.Port())
	if _, err := startStream(t, 3, b, everyone, nil).Ping(t.Context(), keyID(1)); err != nil {
		t.Error(err)
	}
}

// sealState encrypts the message of a stream, as memberlist does.
func sealState(t *testing.T, k key, version byte, message []byte) []byte {
	t.Helper()
	header := binary.BigEndian.AppendUint32([]byte{10}, uint32(1+12+len(message)+16))
	return slices.Concat([]byte{244, 4}, []byte("test"), header, sealWith(t, k, version, message, append(header, "test"...)))
}
