package gossip

import (
	"bytes"
	"compress/lzw"
	"encoding/binary"
	"net"
	"runtime"
	"slices"
	"testing"

	"starling.dev/starling/crdt"
)

// A holder of the gossip key can't take a peer's memory with a packet that claims to be
// larger than it is.
func TestPacketsTakeNoMoreThanTheyBring(t *testing.T) {
	n := startNode(t, 1, nil)
	c, err := net.Dial("udp", n.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	claim := slices.Concat([]byte{pingMessage, 0x81}, text("More"), binary.BigEndian.AppendUint32([]byte{0xc9}, 1<<30), []byte{0xff})
	other := crdt.MachineID{8}
	squeezed := squeeze(t, aliveMessage(other, standIn(other).Addr()))
	before := allocated()
	for _, message := range [][]byte{claim, compound(claim), squeezed, compound(squeezed)} {
		if _, err := c.Write(seal(t, n.keys.current(), message)); err != nil {
			t.Fatal(err)
		}
	}
	last := crdt.MachineID{9}
	if _, err := c.Write(seal(t, n.keys.current(), aliveMessage(last, standIn(last).Addr()))); err != nil {
		t.Fatal(err)
	}
	taken := false
	n.eventually(t, "the last packet has arrived", func() bool {
		n.table.mu.RLock()
		defer n.table.mu.RUnlock()
		taken = n.table.outsiders[other] != (Known{})
		return n.table.outsiders[last] != (Known{})
	})
	if taken {
		t.Error("a compressed message was taken")
	}
	if took := allocated() - before; took > 16<<20 {
		t.Errorf("some packets took %d MB", took>>20)
	}
}

func allocated() uint64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.TotalAlloc
}

// compound joins messages in one packet, as memberlist does.
func compound(parts ...[]byte) []byte {
	packet := []byte{7, byte(len(parts))}
	for _, p := range parts {
		packet = binary.BigEndian.AppendUint16(packet, uint16(len(p)))
	}
	return append(packet, slices.Concat(parts...)...)
}

// squeeze compresses a message as memberlist does, if it is told to. Each layer could be
// thousands of times as large as the one around it.
func squeeze(t *testing.T, message []byte) []byte {
	t.Helper()
	var buf bytes.Buffer
	w := lzw.NewWriter(&buf, lzw.LSB, 8)
	if _, err := w.Write(message); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return slices.Concat([]byte{9, 0x82}, text("Algo"), []byte{0}, text("Buf"), text(buf.String()))
}
