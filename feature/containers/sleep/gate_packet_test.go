package sleep

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// synFrom returns a SYN to port 80, from a port of 192.0.2.1.
func synFrom(port uint16) []byte {
	p := []byte{0x45, 0, 0, 40, 0, 0, 0, 0, 64, unix.IPPROTO_TCP, 0, 0, 192, 0, 2, 1, 192, 0, 2, 2}
	p = binary.BigEndian.AppendUint16(p, port)
	return append(p, 0, 80, 0, 0, 0, 1, 0, 0, 0, 0, 0x50, 0x02, 0xff, 0xff, 0, 0, 0, 0)
}

func TestAFloodOfConnectionsIsBounded(t *testing.T) {
	g := &Gate{knocked: make(chan struct{}, 1), held: []uint16{80}, waiting: map[flow][]byte{}}
	for range 3 {
		g.take(synFrom(1))
	}
	if len(g.waiting) != 1 {
		t.Errorf("the gate keeps %d packets of one connection", len(g.waiting))
	}

	for port := range uint16(3 * maxWaiting) {
		g.take(synFrom(port))
	}
	if len(g.waiting) != maxWaiting {
		t.Errorf("the gate keeps %d packets, want %d", len(g.waiting), maxWaiting)
	}
}

func FuzzLoggedSYN(f *testing.F) {
	six := slices.Concat([]byte{0x60, 0, 0, 0, 0, tcpSize, unix.IPPROTO_TCP, 64}, make([]byte, 32), synFrom(1)[ipv4Size:])
	for _, packet := range [][]byte{synFrom(1), six} {
		attributes, _ := netlink.MarshalAttributes([]netlink.Attribute{{Type: attributePayload, Data: packet}})
		f.Add(append(make([]byte, headerSize), attributes...))
	}

	f.Fuzz(func(t *testing.T, data []byte) {
		packet := loggedPacket(netlink.Message{Header: netlink.Header{Type: messagePacket}, Data: data})
		if _, ok := prepareSYN(packet); !ok {
			return
		}

		addresses, segment := splitIP(packet)
		if total := sum(addresses) + unix.IPPROTO_TCP + uint32(len(segment)) + sum(segment); total%0xffff != 0 {
			t.Errorf("the checksum of % x is wrong", packet)
		}
	})
}
