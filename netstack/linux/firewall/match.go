package firewall

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack/linux/nft"
)

// Link is a link of the machine. A rule names it by its name or by its index.
type Link struct {
	Name  string
	Index int // 0 for a link that no rule can name by its index, such as that of a future pod
}

// packet describes the first packet of a connection, to test it against other programs' rules.
type packet struct {
	hook     *nftables.ChainHook // forward, input or output
	in, out  Link
	family   byte   // NFPROTO_IPV4 | NFPROTO_IPV6
	protocol byte   // 0: any
	port     uint16 // destination port
	fromPort uint16 // source port
	icmp     byte   // the type of an ICMPv6 message

	source, destination netip.Prefix // the known bytes of the addresses
	redirected          bool         // by destination NAT
	isReply             bool         // the packet answers the first one
	isPodTraffic        bool         // the packet stands for connections of pods, or to them, at any port
	isUntracked         bool         // the packet belongs to no connection
}

// field is a value that a rule loads from a packet. Bytes with mask 0 are unknown.
type field struct {
	value, mask []byte
	isAddress   bool
}

func known(value []byte) field {
	return field{value: value, mask: bytes.Repeat([]byte{0xff}, len(value))}
}

func unknown(size uint32) field { return field{value: make([]byte, size), mask: make([]byte, size)} }

// undecided returns the answer of a test that needs unknown bytes of the field.
func (f field) undecided() answer {
	if f.isAddress {
		return likely
	}
	return maybe
}

func (f field) isKnown() bool { return len(f.mask) > 0 && !slices.Contains(f.mask, 0) }

// answer is the result of a test against a packet.
type answer int

const (
	no    answer = iota
	maybe        // the test is unknown here
	// likely is the answer of a test for an unknown address, since rules often list the machines that may connect, and that of
	// a rate limit, which the first packets pass.
	likely
	yes
)

func answerOf(ok bool) answer {
	if ok {
		return yes
	}
	return no
}

// match tests a rule against the packet. verdict is nil if the rule has none.
func (p packet) match(exprs []expr.Any, set func(name string) []nftables.SetElement) (verdict *expr.Verdict, matches answer) {
	matches = yes
	var loaded field
	for _, e := range exprs {
		now := yes
		switch e := e.(type) {
		case *expr.Meta:
			loaded = p.meta(e.Key)
		case *expr.Payload:
			loaded = p.payload(e)
		case *expr.Ct:
			loaded = p.tracked(e.Key)
		case *expr.Bitwise:
			loaded = loaded.bitwise(e)
		case *expr.Cmp:
			now = loaded.compare(e)
		case *expr.Range:
			now = loaded.within(e.FromData, e.ToData, e.Op == expr.CmpOpNeq)
		case *expr.Lookup:
			if e.IsDestRegSet {
				now = maybe // a map, whose result is not known here
				break
			}
			now = loaded.isIn(set(e.SetName), e.Invert)
		case *expr.Match:
			now = p.matchXT(e)
		case *expr.Fib:
			loaded = p.route(e)
		case *expr.Limit:
			now = likely
		case *expr.Counter, *expr.Log:
		case *expr.Verdict:
			return e, matches
		case *expr.Reject:
			return &expr.Verdict{Kind: expr.VerdictDrop}, matches
		case *expr.Target:
			if e.Name == "REJECT" {
				return &expr.Verdict{Kind: expr.VerdictDrop}, matches
			}
			return nil, maybe
		default:
			now = maybe
		}
		if matches = min(matches, now); matches == no {
			return nil, no
		}
	}
	return nil, matches
}

// tracked returns a property of the packet's connection.
func (p packet) tracked(key expr.CtKey) field {
	switch {
	case key == expr.CtKeySTATE && p.isUntracked:
		return known(binaryutil.NativeEndian.PutUint32(expr.CtStateBitUNTRACKED))
	case key == expr.CtKeySTATE && p.isReply:
		return known(binaryutil.NativeEndian.PutUint32(expr.CtStateBitESTABLISHED))
	case key == expr.CtKeySTATE:
		return known(binaryutil.NativeEndian.PutUint32(expr.CtStateBitNEW))
	case key == expr.CtKeySTATUS && p.redirected:
		return known(binaryutil.NativeEndian.PutUint32(nft.Translated))
	case key == expr.CtKeySTATUS:
		return known(make([]byte, 4))
	}
	return unknown(4)
}

// route returns the result of a look at the routes. Only the type of an incoming packet's destination is known.
func (p packet) route(e *expr.Fib) field {
	if e.ResultADDRTYPE && e.FlagDADDR && p.hook == nftables.ChainHookInput && p.protocol != unix.IPPROTO_ICMPV6 {
		return known(binaryutil.NativeEndian.PutUint32(unix.RTN_LOCAL))
	}
	return unknown(4)
}

func (p packet) meta(key expr.MetaKey) field {
	name := func(s string) field { return known(append([]byte(s), make([]byte, unix.IFNAMSIZ-len(s))...)) }
	switch {
	case key == expr.MetaKeyIIFNAME:
		return name(p.in.Name)
	case key == expr.MetaKeyOIFNAME && p.out.Name != "":
		return name(p.out.Name)
	case key == expr.MetaKeyIIF:
		return known(binaryutil.NativeEndian.PutUint32(uint32(p.in.Index)))
	case key == expr.MetaKeyOIF && p.out.Name != "":
		return known(binaryutil.NativeEndian.PutUint32(uint32(p.out.Index)))
	case key == expr.MetaKeyNFPROTO:
		return known([]byte{p.family})
	case key == expr.MetaKeyL4PROTO && p.protocol != 0:
		return known([]byte{p.protocol})
	}
	return unknown(unix.IFNAMSIZ)
}

// payload returns a header field: an address, the protocol, the hop limit, a port, the flags of TCP, or an ICMPv6 type.
func (p packet) payload(e *expr.Payload) field {
	header := unknown(max(e.Offset+e.Len, 40))
	know := func(at int, value ...byte) {
		copy(header.value[at:], value)
		copy(header.mask[at:], bytes.Repeat([]byte{0xff}, len(value)))
	}
	for i, a := range []netip.Prefix{p.source, p.destination} {
		if e.Base != expr.PayloadBaseNetworkHeader || !a.IsValid() || a.Addr().Is4() != (p.family == unix.NFPROTO_IPV4) {
			continue
		}
		at := nft.Source6 + 16*i
		if a.Addr().Is4() {
			at = nft.Destination4 - 4 + 4*i
		}
		know(at, a.Addr().AsSlice()[:a.Bits()/8]...)
	}
	switch {
	case p.protocol == 0:
	case e.Base == expr.PayloadBaseNetworkHeader && p.family == unix.NFPROTO_IPV4:
		know(9, p.protocol)
	case e.Base == expr.PayloadBaseNetworkHeader:
		know(6, p.protocol)
		if p.protocol == unix.IPPROTO_ICMPV6 {
			know(7, 255) // neighbour discovery has the highest hop limit
		}
	case e.Base == expr.PayloadBaseTransportHeader && p.protocol == unix.IPPROTO_ICMPV6:
		know(0, p.icmp, 0)
	case e.Base == expr.PayloadBaseTransportHeader && p.port != 0:
		know(0, binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(nil, p.fromPort), p.port)...)
		if p.protocol == unix.IPPROTO_TCP {
			know(13, p.tcpFlags())
		}
	}

	firstAddress := uint32(nft.Source6)
	if p.family == unix.NFPROTO_IPV4 {
		firstAddress = nft.Source4
	}
	return field{
		value: header.value[e.Offset : e.Offset+e.Len], mask: header.mask[e.Offset : e.Offset+e.Len],
		isAddress: e.Base == expr.PayloadBaseNetworkHeader && e.Offset >= firstAddress,
	}
}

func (p packet) tcpFlags() byte {
	const syn, ack = 0x02, 0x10
	if p.isReply {
		return syn | ack
	}
	return syn
}

func (f field) bitwise(e *expr.Bitwise) field {
	out := unknown(uint32(len(f.value)))
	out.isAddress = f.isAddress
	for i := range min(len(f.value), len(e.Mask), len(e.Xor)) {
		out.value[i] = f.value[i]&e.Mask[i] ^ e.Xor[i]
		if e.Mask[i] == 0 {
			out.mask[i] = 0xff
		} else {
			out.mask[i] = f.mask[i]
		}
	}
	return out
}

// compare compares only as many bytes as the rule has. A link's name with a wildcard has fewer.
func (f field) compare(c *expr.Cmp) answer {
	if len(c.Data) > len(f.value) {
		return maybe
	}
	value, mask := f.value[:len(c.Data)], f.mask[:len(c.Data)]
	whole := !slices.Contains(mask, 0)
	switch c.Op {
	case expr.CmpOpEq, expr.CmpOpNeq:
		for i, b := range c.Data {
			if mask[i] != 0 && value[i] != b {
				return answerOf(c.Op == expr.CmpOpNeq)
			}
		}
		if whole {
			return answerOf(c.Op == expr.CmpOpEq)
		}
		return f.undecided()
	}
	if !whole {
		return f.undecided()
	}
	order := bytes.Compare(value, c.Data)
	return answerOf(c.Op == expr.CmpOpLt && order < 0 || c.Op == expr.CmpOpLte && order <= 0 ||
		c.Op == expr.CmpOpGt && order > 0 || c.Op == expr.CmpOpGte && order >= 0)
}

func (f field) within(from, to []byte, not bool) answer {
	if len(from) != len(f.value) {
		return maybe
	}
	if !f.isKnown() {
		return f.undecided()
	}
	return answerOf((bytes.Compare(from, f.value) <= 0 && bytes.Compare(f.value, to) <= 0) != not)
}

// isIn looks up the field in a set of values or intervals. An interval consists of its first value
// and the value after its last.
func (f field) isIn(set []nftables.SetElement, not bool) answer {
	if len(set) == 0 || len(set[0].Key) != len(f.value) {
		return maybe
	}
	if !f.isKnown() {
		return f.undecided()
	}
	intervals := slices.ContainsFunc(set, func(e nftables.SetElement) bool { return e.IntervalEnd })
	var below *nftables.SetElement // the largest element that is not above the value
	for i, e := range set {
		if bytes.Compare(e.Key, f.value) > 0 {
			continue
		}
		if below == nil || bytes.Compare(e.Key, below.Key) > 0 || bytes.Equal(e.Key, below.Key) && !e.IntervalEnd {
			below = &set[i]
		}
	}
	found := below != nil && (bytes.Equal(below.Key, f.value) || intervals) && !below.IntervalEnd
	return answerOf(found != not)
}
