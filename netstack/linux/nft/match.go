package nft

import (
	"net"
	"net/netip"

	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// Offsets of addresses in the IPv6 and IPv4 headers, and of the destination port in the TCP and UDP headers.
const (
	Source6, Destination6 = 8, 24
	Source4, Destination4 = 12, 16
	Port                  = 2
)

// Registers of 16 bytes, and the first two words of First.
const (
	First, Second = 1, 2
	Word1, Word2  = 8, 9
)

// Translated is the bit of a connection's status that destination NAT sets (IPS_DST_NAT).
const Translated = 1 << 5

// Load loads bytes of the IP header into a register.
func Load(register, offset, size uint32) expr.Any {
	return &expr.Payload{DestRegister: register, Base: expr.PayloadBaseNetworkHeader, Offset: offset, Len: size}
}

// LoadPort loads the protocol and the destination port into two words, beginning with the given one.
func LoadPort(word uint32) []expr.Any {
	return []expr.Any{
		&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: word},
		&expr.Payload{DestRegister: word + 1, Base: expr.PayloadBaseTransportHeader, Offset: Port, Len: 2},
	}
}

// LoadEntrance loads the IPv4 destination, the protocol and the destination port, beginning at Word1.
func LoadEntrance() []expr.Any {
	return append([]expr.Any{Load(Word1, Destination4, 4)}, LoadPort(Word2)...)
}

// Meta compares the first bytes of a packet's property with data.
func Meta(key expr.MetaKey, op expr.CmpOp, data ...byte) []expr.Any {
	return []expr.Any{&expr.Meta{Key: key, Register: First}, &expr.Cmp{Op: op, Register: First, Data: data}}
}

// Family matches packets of a family, such as unix.NFPROTO_IPV6.
func Family(number byte) []expr.Any { return Meta(expr.MetaKeyNFPROTO, expr.CmpOpEq, number) }

// Protocol matches packets of a protocol, such as unix.IPPROTO_TCP.
func Protocol(number byte) []expr.Any { return Meta(expr.MetaKeyL4PROTO, expr.CmpOpEq, number) }

// Prefix compares the address at an offset with a prefix of at least one bit.
func Prefix(offset uint32, op expr.CmpOp, p netip.Prefix) []expr.Any {
	if p.Bits()%8 != 0 {
		first := p.Masked().Addr().AsSlice()
		size, mask := uint32(len(first)), net.CIDRMask(p.Bits(), p.Addr().BitLen())
		return []expr.Any{
			Load(First, offset, size),
			&expr.Bitwise{SourceRegister: First, DestRegister: First, Len: size, Mask: mask, Xor: make([]byte, size)},
			&expr.Cmp{Op: op, Register: First, Data: first},
		}
	}

	size := uint32(p.Bits() / 8)
	return []expr.Any{Load(First, offset, size), &expr.Cmp{Op: op, Register: First, Data: p.Masked().Addr().AsSlice()[:size]}}
}

// In6 matches if the IPv6 address at an offset is in a set.
func In6(offset uint32, set string) []expr.Any {
	return []expr.Any{Load(First, offset, 16), &expr.Lookup{SourceRegister: First, SetName: set}}
}

// To4 matches IPv4 packets whose destination is in a set.
func To4(set string) []expr.Any {
	return append(Family(unix.NFPROTO_IPV4), Load(First, Destination4, 4), &expr.Lookup{SourceRegister: First, SetName: set})
}

// Between matches if the pair of IPv6 source and destination is in a set.
func Between(set string) []expr.Any {
	return []expr.Any{Load(First, Source6, 16), Load(Second, Destination6, 16), &expr.Lookup{SourceRegister: First, SetName: set}}
}

// Tracked compares some bits of the connection's state or status with zero.
func Tracked(key expr.CtKey, bits uint32, op expr.CmpOp) []expr.Any {
	return []expr.Any{
		&expr.Ct{Key: key, Register: First},
		&expr.Bitwise{SourceRegister: First, DestRegister: First, Len: 4, Mask: binaryutil.NativeEndian.PutUint32(bits), Xor: make([]byte, 4)},
		&expr.Cmp{Op: op, Register: First, Data: make([]byte, 4)},
	}
}

// SourceNAT replaces the source of an IPv6 connection.
func SourceNAT(source netip.Addr) []expr.Any {
	return []expr.Any{
		&expr.Immediate{Register: First, Data: source.AsSlice()},
		&expr.NAT{Type: expr.NATTypeSourceNAT, Family: unix.NFPROTO_IPV6, RegAddrMin: First},
	}
}
