package xlat

import (
	"cmp"
	"fmt"
	"net/netip"
)

// Protocol numbers and lengths that the translation uses.
const (
	protoHopByHop  = 0
	protoICMP4     = 1
	protoIGMP      = 2
	protoTCP       = 6
	protoUDP       = 17
	protoRouting   = 43
	protoFragment  = 44
	protoAH        = 51
	protoICMP6     = 58
	protoDstOpts   = 60
	protoMobility  = 135
	protoHIP       = 139
	protoShim6     = 140
	header4Len     = 20
	header6Len     = 40
	fragmentLen    = 8
	icmpLen        = 8
	answerHopLimit = 64
)

// Translator translates packets between IPv4 and IPv6. It is immutable and safe for
// concurrent use.
type Translator struct {
	cfg       Config
	prefix    prefix
	hasPrefix bool
	eam       table
	// Own addresses of the translator; zero if it has none.
	own4 addr4
	own6 addr6
	// Sources of ICMP errors whose senders have no counterpart.
	errors4 addr4
	errors6 addr6
	// ceiling6 is the size above which an IPv4 packet that may be fragmented is fragmented in IPv6.
	ceiling6 int
}

// New returns a Translator.
func New(cfg Config) (*Translator, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("configure the IPv4/IPv6 translator: %w", err)
	}
	t := &Translator{
		cfg:       cfg,
		hasPrefix: cfg.Prefix.IsValid(),
		eam:       newTable(cfg.Mappings),
		own6:      toAddr6(cfg.Translator6),
		errors6:   cmp.Or(toAddr6(cfg.ErrorSource6), toAddr6(cfg.Translator6)),
		ceiling6:  min(cfg.LowestMTU6, cfg.MTU6),
	}
	if t.hasPrefix {
		t.prefix = newPrefix(cfg.Prefix)
	}
	if cfg.Translator4.IsValid() {
		t.own4 = toAddr4(cfg.Translator4)
	}
	t.errors4 = t.own4
	if cfg.ErrorSource4.IsValid() {
		t.errors4 = toAddr4(cfg.ErrorSource4)
	}
	return t, nil
}

// Translate translates a packet of either family and appends the emitted packets to out. packet
// must not be in out's buffers.
func (t *Translator) Translate(out *Out, packet []byte) Result {
	return t.translate(out, packet, 0)
}

// TranslateSuper translates a superpacket, which kernels pass to drivers that offer segmentation
// offload. A superpacket consists of IP and TCP or UDP headers and the payload of many packets,
// each with segment bytes of it. Its transport checksum is only the sum of the pseudo-header.
// headers is the length of the transport header.
//
// TranslateSuper emits one superpacket of the other family, or an ICMP error.
func (t *Translator) TranslateSuper(out *Out, packet []byte, headers, segment int) Result {
	if segment <= 0 || headers < 8 {
		return dropped(Malformed)
	}
	return t.translate(out, packet, headers+segment)
}

// translate translates a packet. For a superpacket, segment is the payload length of one packet on
// the wire; otherwise it is 0.
func (t *Translator) translate(out *Out, packet []byte, segment int) Result {
	if len(packet) == 0 {
		return dropped(Malformed)
	}
	if packet[0]>>4 == 4 {
		return t.from4(out, packet, segment)
	}
	return t.from6(out, packet, segment)
}

// segmentable reports whether kernels make superpackets of the protocol.
func segmentable(proto uint8) bool { return proto == protoTCP || proto == protoUDP }

// Embed returns the IPv6 address that represents an IPv4 address in a prefix. The prefix must have
// one of the lengths in RFC 6052. Embed ignores mappings, and also embeds addresses that the prefix
// must not represent.
func Embed(p netip.Prefix, a netip.Addr) netip.Addr {
	q := newPrefix(p)
	return q.embed(toAddr4(a)).netip()
}

// Map4 returns the IPv6 address that represents a, or false if a has no counterpart.
func (t *Translator) Map4(a netip.Addr) (netip.Addr, bool) {
	if !a.Is4() {
		return netip.Addr{}, false
	}
	b, ok := t.map4(toAddr4(a))
	return b.netip(), ok
}

// Map6 returns the IPv4 address that a represents, or false if a has no counterpart.
func (t *Translator) Map6(a netip.Addr) (netip.Addr, bool) {
	if !is6(a) {
		return netip.Addr{}, false
	}
	b, ok := t.map6(toAddr6(a))
	return b.netip(), ok
}

// map4 returns the IPv6 address for a.
func (t *Translator) map4(a addr4) (addr6, bool) {
	if b, ok := t.eam.to6(a); ok {
		return b, true
	}
	if !t.hasPrefix || t.prefix.wellKnown && !a.global() {
		return addr6{}, false
	}
	return t.prefix.embed(a), true
}

// map6 returns the IPv4 address for a.
func (t *Translator) map6(a addr6) (addr4, bool) {
	if b, ok := t.eam.to4(a); ok {
		return b, true
	}
	if !t.hasPrefix {
		return 0, false
	}
	b, ok := t.prefix.extract(a)
	return b, ok && (!t.prefix.wellKnown || b.global())
}

// pair4 maps two IPv4 addresses.
func (t *Translator) pair4(src, dst addr4) (s, d addr6, ok bool) {
	if s, ok = t.map4(src); !ok {
		return s, d, false
	}
	d, ok = t.map4(dst)
	return s, d, ok
}
