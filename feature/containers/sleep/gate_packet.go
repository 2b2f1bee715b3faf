package sleep

import (
	"encoding/binary"
	"net/netip"

	"golang.org/x/sys/unix"
)

// flow identifies a connection.
type flow struct{ from, to netip.AddrPort }

// The sizes of headers without options.
const ipv4Size, ipv6Size, tcpSize = 20, 40, 20

// prepareSYN returns the connection of a TCP packet, and completes its checksum: a packet from the same machine has only a partial
// one. ok is false if the packet is cut off, or has IPv6 extension headers.
func prepareSYN(packet []byte) (f flow, ok bool) {
	addresses, segment := splitIP(packet)
	if len(segment) < tcpSize {
		return flow{}, false
	}

	const checksumAt = 16
	binary.BigEndian.PutUint16(segment[checksumAt:], 0)
	total := sum(addresses) + unix.IPPROTO_TCP + uint32(len(segment)) + sum(segment)
	for total > 0xffff {
		total = total>>16 + total&0xffff
	}
	binary.BigEndian.PutUint16(segment[checksumAt:], ^uint16(total))

	from, _ := netip.AddrFromSlice(addresses[:len(addresses)/2])
	to, _ := netip.AddrFromSlice(addresses[len(addresses)/2:])
	return flow{netip.AddrPortFrom(from, binary.BigEndian.Uint16(segment)), netip.AddrPortFrom(to, binary.BigEndian.Uint16(segment[2:]))}, true
}

// splitIP returns both addresses and the segment of a whole TCP packet, or nil.
func splitIP(p []byte) (addresses, segment []byte) {
	if len(p) < ipv4Size+tcpSize {
		return nil, nil
	}

	switch version, headerSize := p[0]>>4, int(p[0]&0x0f)*4; {
	case version == 6 && p[6] == unix.IPPROTO_TCP && len(p) == ipv6Size+int(binary.BigEndian.Uint16(p[4:])):
		return p[8:ipv6Size], p[ipv6Size:]
	case version == 4 && p[9] == unix.IPPROTO_TCP && len(p) == int(binary.BigEndian.Uint16(p[2:])):
		if headerSize >= ipv4Size && headerSize <= len(p) {
			return p[12:ipv4Size], p[headerSize:]
		}
	}
	return nil, nil
}

// sum adds up 16-bit words, as RFC 1071 describes.
func sum(b []byte) (total uint32) {
	for i, v := range b {
		if i%2 == 0 {
			total += uint32(v) << 8
		} else {
			total += uint32(v)
		}
	}
	return total
}
