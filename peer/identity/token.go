package identity

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base32"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
)

// tokenPrefix identifies the format and its version.
const tokenPrefix = "st1-"

const (
	maxTokenText    = 2048
	maxTokenAddress = 8
	maxHost         = 253
	checksumSize    = 4
)

var tokenText = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// Token is the secret with which a newcomer joins. It holds the cluster, the sponsor's addresses
// and a one-time key. Anyone who holds the token can join once, so it is a secret until it is used.
type Token struct {
	Cluster [16]byte // the prefix of the ClusterID
	Seed    [16]byte // of the one-time key
	// Addresses are the sponsor's, "host:port", with an IPv6 host in brackets.
	Addresses []string
	// Anchor is the prefix of the token's grant, or zero. The newcomer accepts only a log that has this record, and so its past.
	// It is set in a cluster with users, whose retired root key could otherwise present a history without the Lock.
	Anchor [16]byte
}

// NewToken returns a token with a one-time key from rnd. It fails if an address is malformed, or if
// there are none or too many.
func NewToken(cluster ClusterID, addresses []string, rnd io.Reader) (Token, error) {
	t := Token{Cluster: cluster.Prefix(), Addresses: slices.Clone(addresses)}
	if _, err := io.ReadFull(rnd, t.Seed[:]); err != nil {
		return Token{}, fmt.Errorf("read random bytes for a token: %w", err)
	}
	// A token that can't be decoded must not be given out.
	if _, err := t.encode(); err != nil {
		return Token{}, err
	}
	return t, nil
}

// anchoredIn reports whether a log has the token's anchor, if there is one.
func (t Token) anchoredIn(l *Log) bool {
	isAnchor := func(nd *node) bool { return bytes.HasPrefix(nd.rec.id[:], t.Anchor[:]) }
	return t.Anchor == [16]byte{} || slices.ContainsFunc(l.nodes, isAnchor)
}

// Key returns the one-time key.
func (t Token) Key() ed25519.PrivateKey {
	seed := sha256.Sum256(append([]byte("starling token key\x00"), t.Seed[:]...))
	return ed25519.NewKeyFromSeed(seed[:])
}

// String returns the text that people copy to the newcomer.
func (t Token) String() string {
	payload, err := t.encode()
	if err != nil {
		return "invalid token: " + err.Error()
	}
	return tokenPrefix + tokenText.EncodeToString(append(payload, tokenChecksum(payload)...))
}

// tokenChecksum detects all but one in four billion typing errors.
func tokenChecksum(payload []byte) []byte {
	sum := sha256.Sum256(append([]byte(tokenPrefix), payload...))
	return sum[:checksumSize]
}

// ParseToken decodes a token's text. It ignores case and surrounding space.
func ParseToken(text string) (Token, error) {
	text = strings.ToLower(strings.TrimSpace(text))
	body, ok := strings.CutPrefix(text, tokenPrefix)
	if !ok {
		return Token{}, api.Errorf(api.TokenInvalid, "this is not a token: tokens begin with %q; copy the whole token from `peer invite`", tokenPrefix)
	}
	if len(text) > maxTokenText {
		return Token{}, api.Errorf(api.TokenInvalid, "the token has %d characters, but the maximum is %d; "+copyAgain,
			len(text), maxTokenText)
	}
	raw, err := decodeTokenText(body)
	if err != nil {
		return Token{}, err
	}
	payload, sum := raw[:len(raw)-checksumSize], raw[len(raw)-checksumSize:]
	if !bytes.Equal(sum, tokenChecksum(payload)) {
		return Token{}, api.Errorf(api.TokenInvalid, "the token is mistyped or incomplete (wrong checksum); "+copyAgain)
	}
	t, err := decodeToken(payload)
	if err != nil {
		return Token{}, api.Errorf(api.TokenInvalid, "the token can't be decoded (%v); create a new one with `peer invite`", err)
	}
	return t, nil
}

func decodeTokenText(body string) ([]byte, error) {
	raw, err := tokenText.DecodeString(body)
	if at, ok := errors.AsType[base32.CorruptInputError](err); ok && int(at) < len(body) {
		return nil, api.Errorf(api.TokenInvalid, "the token is mistyped: character %d, %q, is not allowed; "+copyAgain,
			len(tokenPrefix)+int(at)+1, body[at])
	}
	// Encoding the result again detects impossible lengths and leftover bits.
	if err != nil || len(raw) <= checksumSize || tokenText.EncodeToString(raw) != body {
		return nil, api.Errorf(api.TokenInvalid, "the token is incomplete or mistyped at its end; "+copyAgain)
	}
	return raw, nil
}

func (t Token) encode() ([]byte, error) {
	e := &encoder{}
	e.fixed(t.Cluster[:])
	e.fixed(t.Seed[:])
	if len(t.Addresses) == 0 || len(t.Addresses) > maxTokenAddress {
		return nil, api.Errorf(api.Invalid, "a token has 1 to %d addresses of its sponsor, not %d", maxTokenAddress, len(t.Addresses))
	}
	e.uint(uint64(len(t.Addresses)))
	for _, address := range t.Addresses {
		if err := e.address(address); err != nil {
			return nil, err
		}
	}
	if t.Anchor != [16]byte{} {
		e.fixed(t.Anchor[:])
	}
	return e.buf, nil
}

func decodeToken(payload []byte) (Token, error) {
	d := &decoder{rest: payload}
	var t Token
	d.fixed(t.Cluster[:])
	d.fixed(t.Seed[:])
	for range d.count(maxTokenAddress) {
		t.Addresses = append(t.Addresses, d.address())
	}
	if len(d.rest) > 0 {
		d.fixed(t.Anchor[:])
	}
	if err := d.end(); err != nil {
		return Token{}, err
	}
	if again, err := t.encode(); err != nil || !bytes.Equal(again, payload) {
		return Token{}, errors.New("its addresses are not in their usual form")
	}
	return t, nil
}

// The forms of a host. An IP address is stored as its 4 or 16 bytes.
const (
	hostIPv4 = 4
	hostIPv6 = 6
	hostName = 0
)

func (e *encoder) address(address string) error {
	host, portText, err := net.SplitHostPort(address)
	port, portErr := strconv.ParseUint(portText, 10, 16)
	if err != nil || portErr != nil || port == 0 || host == "" || len(host) > maxHost {
		return api.Errorf(api.Invalid, "%q is not an address; write HOST:PORT, an IPv6 host in brackets", address)
	}
	ip, err := netip.ParseAddr(host)
	switch {
	case err != nil:
		e.byte(hostName)
		e.text(host)
	case ip.Zone() != "":
		return api.Errorf(api.Invalid, "%q has a zone, which is only valid on one machine; use an address without a zone", address)
	case ip.Unmap().Is4():
		e.byte(hostIPv4)
		e.fixed(ip.Unmap().AsSlice())
	default:
		e.byte(hostIPv6)
		e.fixed(ip.AsSlice())
	}
	e.fixed(binary.BigEndian.AppendUint16(nil, uint16(port)))
	return nil
}

func (d *decoder) address() string {
	var host string
	switch d.byte() {
	case hostName:
		host = d.text(maxHost)
	case hostIPv4:
		host = d.ip(4)
	case hostIPv6:
		host = d.ip(16)
	default:
		d.fail("an address has an unknown form")
	}
	var port [2]byte
	d.fixed(port[:])
	return net.JoinHostPort(host, strconv.Itoa(int(binary.BigEndian.Uint16(port[:]))))
}

func (d *decoder) ip(size int) string {
	ip, _ := netip.AddrFromSlice(d.take(size))
	return ip.String()
}

// copyAgain is the remedy for a token that was damaged on its way.
const copyAgain = "copy it again from the output of `peer invite`"
