package netstack

import (
	"encoding/binary"
	"fmt"
	"net/netip"

	"starling.dev/starling/internal/claims"
)

// Lengths of the cluster's, the machines' and the services' prefixes.
const (
	ClusterBits = 48
	MachineBits = 96
	ServiceBits = 80
)

// RandomAddress never returns the lowest and the highest addresses of a prefix. The low ones are
// for the machine itself and for manual use. The high ones are the reserved subnet anycast
// addresses of RFC 2526.
const (
	reservedLow  = 1 << 16
	reservedHigh = 1 << 7
)

// machineTag begins the interface identifiers that [LinkLocal] makes. Its group bit (0x0100) is
// set, so that they never equal an identifier made from a MAC address (RFC 4291, appendix A).
const machineTag = 0x0153

// ClusterPrefix returns the cluster's /48: the byte fd and the first 40 bits of the cluster's ID.
// The ID is a hash, so it serves as the random global ID that RFC 4193 (section 3.2.2) requires.
// ClusterPrefix panics if id has fewer than 5 bytes, which no ID has.
func ClusterPrefix(id []byte) netip.Prefix {
	mustHold(id, 5, "cluster")
	var a [16]byte
	a[0] = 0xfd
	copy(a[1:6], id)
	return netip.PrefixFrom(netip.AddrFrom16(a), ClusterBits)
}

// MachinePrefix returns a machine's /96: the cluster's /48 and the first 48 bits of the machine's
// ID. Users can recognise the machine in the address. MachinePrefix panics if id has fewer than 6
// bytes, which no ID has.
func MachinePrefix(cluster netip.Prefix, id []byte) netip.Prefix {
	mustHold(id, 6, "machine")
	a := cluster.Masked().Addr().As16()
	copy(a[6:12], id)
	return netip.PrefixFrom(netip.AddrFrom16(a), MachineBits)
}

func mustHold(id []byte, n int, whose string) {
	if len(id) < n {
		panic(fmt.Sprintf("netstack: a %s ID of %d bytes is no hash", whose, len(id)))
	}
}

// ServicePrefix returns the /80 that services have their addresses from: the cluster's /48 and 32
// zero bits. A machine's hash begins with 32 zero bits with a chance of 1 in 4 billion. The other
// 48 bits are random, which makes a collision among 30,000 services very unlikely.
func ServicePrefix(cluster netip.Prefix) netip.Prefix {
	return netip.PrefixFrom(cluster.Masked().Addr(), ServiceBits)
}

// PodIPv4Range returns the range of pods' masqueraded IPv4 addresses, which is the same on every machine.
func PodIPv4Range() netip.Prefix { return netip.MustParsePrefix(claims.PodRange) }

// MachineAddress returns the machine's own address in its /96. The machine serves DNS there, and it
// is the source of what the machine sends to pods.
func MachineAddress(own netip.Prefix) netip.Addr {
	return offset(own, 1)
}

// MeshAddress returns the source of the connections that internal sites make on the machine with a /96. Nothing else uses it, so it
// tells them from those that the machine passes on for clients outside. No link has it, or the kernel could choose it.
func MeshAddress(own netip.Prefix) netip.Addr {
	return offset(own, reservedLow-1)
}

// LinkLocal returns the link-local address that the machine with the given /96 adds to its links to
// the cluster. It derives from the /96 alone, so other machines on the link can use it as next hop
// even if they know only an IPv4 address of the machine.
func LinkLocal(own netip.Prefix) netip.Addr {
	from := own.Addr().As16()
	a := [16]byte{0: 0xfe, 1: 0x80}
	binary.BigEndian.PutUint16(a[8:], machineTag)
	copy(a[10:], from[6:12])
	return netip.AddrFrom16(a)
}

// RandomAddress draws a pod's address from the prefix. random returns 64 random bits per call. The
// prefix must be IPv6 and a /104 or larger; for any other, RandomAddress returns the zero Addr.
func RandomAddress(prefix netip.Prefix, random func() uint64) netip.Addr {
	if !prefix.IsValid() || !prefix.Addr().Is6() || prefix.Bits() > 104 {
		return netip.Addr{}
	}
	free := 128 - prefix.Bits()
	span := ^uint64(0) - (reservedLow + reservedHigh - 1)
	if free < 64 {
		span = 1<<free - (reservedLow + reservedHigh)
	}
	a := offset(prefix, reservedLow+random()%span)
	if free <= 64 {
		return a
	}
	b := a.As16()
	high := binary.BigEndian.Uint64(b[:]) | random()&(1<<(free-64)-1)
	binary.BigEndian.PutUint64(b[:], high)
	return netip.AddrFrom16(b)
}

// offset returns the n-th address of an IPv6 prefix.
func offset(p netip.Prefix, n uint64) netip.Addr {
	a := p.Masked().Addr().As16()
	binary.BigEndian.PutUint64(a[8:], binary.BigEndian.Uint64(a[8:])|n)
	return netip.AddrFrom16(a)
}
