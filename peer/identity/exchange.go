package identity

import (
	"crypto/ed25519"
	"errors"
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
)

// The join exchange runs over a TLS 1.3 connection with [ALPNJoin], on which both sides showed
// their machine's key:
//
//	server -> newcomer  Hello        proves that the server belongs to the cluster
//	newcomer -> server  JoinRequest  proves that the newcomer holds the token, on this channel
//	server -> newcomer  JoinReply    welcomes, or refuses with a reason; in pages, since the
//	                                 authorisation log grows with each machine that ever joined
//
// The transport sends each message with a length prefix.

// Limits of the messages, in bytes, and of the lists in them.
const (
	MaxHello       = 4 << 20
	MaxJoinRequest = 1 << 10
	MaxJoinReply   = 4 << 20
	maxChain       = 1 << 14
	maxRecords     = 1 << 20
	maxPeers       = 1 << 10
)

// messageVersion is the first byte of each message.
const messageVersion = 1

// usersVersion begins the Hello of a cluster with users instead. A program that would ignore them then refuses to join.
const usersVersion = 2

// ranksVersion does the same for a cluster with ranks. A flag follows it, which says whether the cluster has users.
const ranksVersion = 3

// closedVersion does the same for a cluster whose projects and ports are closed by default. Flags for users and for ranks follow it.
const closedVersion = 4

// Hello proves that a server belongs to the cluster. It holds the genesis and the records that lead
// from a root to the server's key, as returned by [Log.Chain].
type Hello struct {
	Genesis Genesis
	Chain   [][]byte
	// Users says that the cluster has a [Lock].
	Users bool
	// Ranks is the cluster's [Snapshot.HasRanks].
	Ranks bool
	// Closed says that the cluster's projects and ports are closed by default. The authorisation log does not know that.
	Closed bool
}

// Bytes returns the encoded message.
func (h Hello) Bytes() []byte {
	e := &encoder{}
	switch {
	case h.Closed:
		e.byte(closedVersion)
		e.flag(h.Users)
		e.flag(h.Ranks)
	case h.Ranks:
		e.byte(ranksVersion)
		e.flag(h.Users)
	case h.Users:
		e.byte(usersVersion)
	default:
		e.byte(messageVersion)
	}
	e.bytes(h.Genesis.Bytes())
	e.list(h.Chain)
	return e.buf
}

// ParseHello decodes a Hello. It does not verify it; see [Hello.Verify].
func ParseHello(b []byte) (Hello, error) {
	version := byte(messageVersion)
	if len(b) > 0 && b[0] >= usersVersion && b[0] <= closedVersion {
		version = b[0]
	}
	d, err := openMessage(b, version, MaxHello)
	if err != nil {
		return Hello{}, fmt.Errorf("decode hello: %w", err)
	}
	h := Hello{Users: version == usersVersion, Ranks: version == ranksVersion, Closed: version == closedVersion}
	if version >= ranksVersion {
		h.Users = d.flag()
	}
	if h.Closed {
		h.Ranks = d.flag()
	}
	raw := d.bytes(maxGenesis)
	h.Chain = d.list(maxChain)
	if err := d.end(); err != nil {
		return Hello{}, fmt.Errorf("decode hello: %w", err)
	}
	h.Genesis, err = ParseGenesis(raw)
	return h, err
}

// JoinRequest asks to be admitted.
type JoinRequest struct {
	PublicKey ed25519.PublicKey // the newcomer's machine key
	Name      string
	// Replace asks to take the place of the dead machine that holds the name.
	Replace bool
	// TokenKey is the public part of the token's one-time key. The private part never leaves the newcomer.
	TokenKey ed25519.PublicKey
	// Proof is the one-time key's signature over the cluster, the newcomer's key and name, and the
	// channel, so that it is useless to anyone else.
	Proof []byte
	// ClockUnixMillis is the newcomer's time.
	ClockUnixMillis uint64
}

// Bytes returns the encoded message.
func (r JoinRequest) Bytes() []byte {
	e := &encoder{}
	e.byte(messageVersion)
	e.fixed(r.PublicKey)
	e.text(r.Name)
	e.flag(r.Replace)
	e.fixed(r.TokenKey)
	e.bytes(r.Proof)
	e.uint(r.ClockUnixMillis)
	return e.buf
}

// ParseJoinRequest decodes a JoinRequest.
func ParseJoinRequest(b []byte) (JoinRequest, error) {
	d, err := openMessage(b, messageVersion, MaxJoinRequest)
	if err != nil {
		return JoinRequest{}, fmt.Errorf("decode join request: %w", err)
	}
	r := JoinRequest{
		PublicKey:       d.key(),
		Name:            d.text(maxName),
		Replace:         d.flag(),
		TokenKey:        d.key(),
		Proof:           d.bytes(ed25519.SignatureSize),
		ClockUnixMillis: d.uint(maxMillis),
	}
	if err := d.end(); err != nil {
		return JoinRequest{}, fmt.Errorf("decode join request: %w", err)
	}
	return r, nil
}

// JoinReply is a welcome or a refusal.
type JoinReply struct {
	// Refusal is nil in a welcome. Only a welcome uses the other fields.
	Refusal *Refusal
	// Records is the whole authorisation log, parents before children, or a page of it.
	Records [][]byte
	// More reports that more pages follow. Such a page holds only records.
	More  bool
	Peers []Peer
	// Warning is a message for the person who joins, or empty.
	Warning string
}

// Peer is the last known address of a member.
type Peer struct {
	Machine crdt.MachineID
	Address string // "host:port"
}

// Refusal is the answer to a refused request.
type Refusal struct {
	Code    string
	Message string
	// Sponsor and Addresses say where to join instead, if Code is api.NotSponsor.
	Sponsor   crdt.MachineID
	Addresses []string
}

// Error returns the message for the person who joins.
func (r *Refusal) Error() string { return r.Message }

// RefusalFor turns an error of [Log.Redeem] into an answer. It hides errors that are not meant for
// the newcomer.
func RefusalFor(err error) *Refusal {
	if r, ok := errors.AsType[*Refusal](err); ok {
		return r
	}
	if e, ok := errors.AsType[*api.Error](err); ok {
		return &Refusal{Code: e.Code, Message: e.Message}
	}
	return &Refusal{Code: api.Invalid, Message: "the sponsor could not admit the machine; see its log"}
}

const (
	replyWelcome = 0
	replyRefusal = 1
	replyMore    = 2
)

// Pages splits the reply into messages of a bounded size.
func (r JoinReply) Pages() (pages []JoinReply) {
	size, from := 0, 0
	for i, rec := range r.Records {
		if size += len(rec); size > maxMissing {
			pages = append(pages, JoinReply{Records: r.Records[from:i], More: true})
			size, from = len(rec), i
		}
	}
	r.Records = r.Records[from:]
	return append(pages, r)
}

// Bytes returns the encoded message.
func (r JoinReply) Bytes() []byte {
	e := &encoder{}
	e.byte(messageVersion)
	if r.Refusal != nil {
		e.byte(replyRefusal)
		e.refusal(*r.Refusal)
		return e.buf
	}
	if r.More {
		e.byte(replyMore)
		e.list(r.Records)
		return e.buf
	}
	e.byte(replyWelcome)
	e.list(r.Records)
	// A few peers are enough to begin with. Gossip finds the others.
	peers := r.Peers[:min(len(r.Peers), maxPeers)]
	e.uint(uint64(len(peers)))
	for _, p := range peers {
		e.fixed(p.Machine[:])
		e.text(p.Address)
	}
	e.text(r.Warning)
	return e.buf
}

func (e *encoder) refusal(r Refusal) {
	e.text(r.Code)
	e.text(r.Message)
	e.fixed(r.Sponsor[:])
	addresses := r.Addresses[:min(len(r.Addresses), maxTokenAddress)]
	e.uint(uint64(len(addresses)))
	for _, a := range addresses {
		e.text(a)
	}
}

// ParseJoinReply decodes a JoinReply.
func ParseJoinReply(b []byte) (JoinReply, error) {
	d, err := openMessage(b, messageVersion, MaxJoinReply)
	if err != nil {
		return JoinReply{}, fmt.Errorf("decode join reply: %w", err)
	}
	var r JoinReply
	switch d.byte() {
	case replyRefusal:
		r.Refusal = d.refusal()
	case replyMore:
		r = JoinReply{Records: d.list(maxRecords), More: true}
	case replyWelcome:
		r = d.welcome()
	default:
		d.fail("it is neither an admission nor a refusal")
	}
	if err := d.end(); err != nil {
		return JoinReply{}, fmt.Errorf("decode join reply: %w", err)
	}
	return r, nil
}

func (d *decoder) welcome() JoinReply {
	r := JoinReply{Records: d.list(maxRecords)}
	for range d.count(maxPeers) {
		r.Peers = append(r.Peers, Peer{Machine: d.machine(), Address: d.text(maxHost + 8)})
	}
	r.Warning = d.text(maxText)
	return r
}

func (d *decoder) refusal() *Refusal {
	r := &Refusal{Code: d.text(maxName), Message: d.text(maxText), Sponsor: d.machine()}
	for range d.count(maxTokenAddress) {
		r.Addresses = append(r.Addresses, d.text(maxHost+8))
	}
	return r
}

// maxText bounds a message for people, in bytes.
const maxText = 4096

func openMessage(b []byte, version byte, limit int) (*decoder, error) {
	if len(b) > limit {
		return nil, fmt.Errorf("%d bytes are over the limit of %d", len(b), limit)
	}
	d := &decoder{rest: b}
	if v := d.byte(); d.err == nil && v != version {
		return nil, fmt.Errorf("it has version %d, this program knows %d; upgrade the older of the two machines", v, version)
	}
	return d, nil
}

// list writes the number of byte strings, such as records, and then each of them.
func (e *encoder) list(items [][]byte) {
	e.uint(uint64(len(items)))
	for _, item := range items {
		e.bytes(item)
	}
}

func (d *decoder) list(limit int) [][]byte {
	var out [][]byte
	for range d.count(limit) {
		out = append(out, d.bytes(MaxRecord))
		if d.err != nil {
			return nil
		}
	}
	return out
}
