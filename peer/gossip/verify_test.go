package gossip

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"slices"
	"testing"

	"starling.dev/starling/crdt"
)

// tries counts the attempts to reach members.
type tries struct {
	Streams
	*watcher
	done int
}

func (s *tries) Reach(ctx context.Context, id crdt.MachineID) error {
	err := s.Streams.Reach(ctx, id)
	s.update(func() { s.done++ })
	return err
}

// startWatched starts two machines and counts the first one's attempts to reach the other.
func startWatched(t *testing.T) (nodes []*node, reached *tries) {
	reached = &tries{watcher: newWatcher()}
	nodes = startNodes(t, 2, func(c *MembershipConfig) {
		if c.Self.ID == keyID(1) {
			reached.Streams, c.Streams = c.Streams, reached
		}
	})
	return nodes, reached
}

// checkAlive waits until the first machine has verified the second, and checks that it
// never reported it as silent.
func checkAlive(t *testing.T, nodes []*node, reached *tries) {
	t.Helper()
	reached.wait(t, "the member is verified, and that is taken in", func() bool { return reached.done >= 2 })
	nodes[0].wait(t, "the member was alive throughout", func() bool {
		return !slices.ContainsFunc(nodes[0].seen[keyID(2)], func(m Member) bool { return !m.Alive })
	})
	nodes[1].stop()
	nodes[0].waitAlive(t, keyID(2), false)
}

// A machine that can no longer read gossip is not silent.
func TestMachineWithAnotherGossipKeyIsAlive(t *testing.T) {
	nodes, reached := startWatched(t)
	ring := nodes[1].keys.ring
	secret := bytes.Repeat([]byte{7}, 32)
	if err := errors.Join(ring.AddKey(secret), ring.UseKey(secret), nodes[1].keys.keep(1)); err != nil {
		t.Fatal(err)
	}
	checkAlive(t, nodes, reached)
}

// A holder of the gossip key can neither make a machine silent nor become a member.
func TestForgedGossipIsOnlyAHint(t *testing.T) {
	nodes, reached := startWatched(t)
	stranger := crdt.MachineID{9}
	dead := slices.Concat([]byte{5, 0x83}, // reports the machine as dead, and the machine can't refute that
		text("Incarnation"), number(1<<32-1), text("Node"), text(keyID(2).String()), text("From"), text(stranger.String()))
	c, err := net.Dial("udp", nodes[0].Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, message := range [][]byte{
		aliveMessage(stranger, standIn(stranger).Addr()),
		aliveMessage(keyID(5), netip.IPv6Loopback()), // admitted but never seen, so only its address can be wrong
		dead,
	} {
		if _, err := c.Write(seal(t, nodes[0].keys.current(), message)); err != nil {
			t.Fatal(err)
		}
	}
	checkAlive(t, nodes, reached)
	if got := nodes[0].Members(); len(got) != 1 {
		t.Errorf("members: %v", got)
	}
	if n := len(nodes[0].table.outsiders); n != 1 {
		t.Errorf("%d strangers were heard of, want 1: the forged message did not arrive", n)
	}
}

// aliveMessage reports a machine as alive.
func aliveMessage(id crdt.MachineID, at netip.Addr) []byte {
	return slices.Concat([]byte{4, 0x86},
		text("Incarnation"), number(1), text("Node"), text(id.String()), text("Addr"), text(string(at.AsSlice())), text("Port"), number(standInPort),
		text("Meta"), text("127.0.0.1:1\n1\nevil"), text("Vsn"), text(string([]byte{1, 5, 2, 0, 0, 0})))
}

// seal encrypts a packet for the test's cluster, as memberlist does.
func seal(t *testing.T, k key, message []byte) []byte {
	t.Helper()
	return slices.Concat([]byte{244, 4}, []byte("test"), sealWith(t, k, 1, message, []byte("test")))
}

// sealWith encrypts a message with a version of memberlist's encryption.
func sealWith(t *testing.T, k key, version byte, message, also []byte) []byte {
	t.Helper()
	block, err := aes.NewCipher(k.secret[:])
	if err != nil {
		t.Fatal(err)
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		t.Fatal(err)
	}
	nonce := make([]byte, gcm.NonceSize())
	rand.Read(nonce)
	return gcm.Seal(append([]byte{version}, nonce...), nonce, message, also)
}

// text and number encode MessagePack values.
func text(s string) []byte {
	return append(binary.BigEndian.AppendUint16([]byte{0xda}, uint16(len(s))), s...)
}

func number(n uint32) []byte { return binary.BigEndian.AppendUint32([]byte{0xce}, n) }
