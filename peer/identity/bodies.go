package identity

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"maps"
	"slices"

	"starling.dev/starling/crdt"
)

// Kind is the kind of a record.
type Kind uint8

// The kinds of level 1.
const (
	KindAdmit Kind = iota + 2
	KindGrant
	KindVoters
	KindRemove
	KindReplace
	KindRename
)

// The kinds of a cluster with users.
const (
	KindLock Kind = iota + KindRename + 1
	KindUser
)

// The kinds of a cluster with ranks.
const (
	KindMemberGrant Kind = iota + KindUser + 1
	KindDemote
)

// String returns the word used in output.
func (k Kind) String() string {
	names := [...]string{"", "", "admit", "grant", "voters", "remove", "replace", "rename", "lock", "user", "member grant", "demote"}
	if k < KindAdmit || int(k) >= len(names) {
		return fmt.Sprintf("kind-%d", uint8(k))
	}
	return names[k]
}

// Limits of bodies.
const (
	// MaxVoters is the maximum number of voters.
	MaxVoters = 7
	// MaxCut bounds the number of logs in a cut: one for each boot of the machine.
	MaxCut  = 1024
	maxNote = 512
	// MaxReason bounds the reason of a removal, in bytes.
	MaxReason = maxNote
)

// Body is the content of a record: one of the types below.
type Body interface {
	kind() Kind
	encode(*encoder)
}

// Admit makes the holder of a key a machine of the cluster. A root may admit any key, which also
// lifts every removal of that key in the record's past. A machine may only admit with a token grant
// that names it as the sponsor, and with the newcomer's proof.
type Admit struct {
	PublicKey ed25519.PublicKey
	Name      string
	// Grant is the redeemed grant; zero if a root admits.
	Grant crdt.ID
	// Binding identifies the TLS channel for which the proof was made.
	Binding [32]byte
	// Proof is a signature by the token's one-time key, see [JoinRequest].
	Proof []byte
}

// Grant lets one newcomer join with the token that has this one-time key.
type Grant struct {
	TokenKey ed25519.PublicKey
	// Sponsor is the only machine that may redeem the token.
	Sponsor crdt.MachineID
	// ExpiresUnixMillis is when the token expires. Only the sponsor judges that, by its own clock
	// when it redeems the token. Readers of the log never do.
	ExpiresUnixMillis uint64
	Note              string
	// Member gives the newcomer the rank member. Such a grant has a kind of its own.
	Member bool
}

// Remove revokes a machine's authority beyond the cut.
type Remove struct {
	Machine crdt.MachineID
	Reason  string
	// Distrust also revokes what people wrote through the machine beyond the cut. It is for a
	// machine that was stolen or broken into.
	Distrust bool
	// Cut is the last entry of each of the machine's actors that stays valid. An actor that is not
	// listed is cut at 0.
	Cut crdt.Heads
}

// Replace admits a machine in the place of a dead one, whose key it removes. It is one record, so
// that no replica sees one part without the other.
type Replace struct {
	Admit
	Remove
}

// Rename gives a machine another name.
type Rename struct {
	Machine crdt.MachineID
	Name    string
}

// Unknown is the body of a kind from a later version. It is kept and relayed without effect.
type Unknown struct {
	Kind Kind
	Raw  []byte
}

func (Admit) kind() Kind     { return KindAdmit }
func (Voters) kind() Kind    { return KindVoters }
func (Remove) kind() Kind    { return KindRemove }
func (Replace) kind() Kind   { return KindReplace }
func (Rename) kind() Kind    { return KindRename }
func (u Unknown) kind() Kind { return u.Kind }

func (b Grant) kind() Kind {
	if b.Member {
		return KindMemberGrant
	}
	return KindGrant
}

func decodeBody(kind Kind, raw []byte) (Body, error) {
	d := &decoder{rest: raw}
	var body Body
	switch kind {
	case KindAdmit:
		body = d.admit()
	case KindGrant, KindMemberGrant:
		body = d.grant(kind)
	case KindVoters:
		body = d.voters()
	case KindRemove:
		body = d.remove()
	case KindReplace:
		body = Replace{Admit: d.admit(), Remove: d.remove()}
	case KindRename:
		body = Rename{Machine: d.machine(), Name: d.name()}
	case KindLock:
		body = d.lock()
	case KindUser:
		body = d.userChange()
	case KindDemote:
		body = Demote{Cut: d.cut(), Compacted: d.ids(MaxCompacted)}
	case 0:
		return nil, errors.New("a record has no kind")
	default:
		return Unknown{Kind: kind, Raw: raw}, nil
	}
	if err := d.end(); err != nil {
		return nil, fmt.Errorf("%s: %w", kind, err)
	}
	return body, nil
}

func (u Unknown) encode(e *encoder) { e.fixed(u.Raw) }

func (b Rename) encode(e *encoder) {
	e.fixed(b.Machine[:])
	e.text(b.Name)
}

func (b Replace) encode(e *encoder) {
	b.Admit.encode(e)
	b.Remove.encode(e)
}

func (b Admit) encode(e *encoder) {
	e.fixed(b.PublicKey)
	e.text(b.Name)
	e.fixed(b.Grant[:])
	e.fixed(b.Binding[:])
	e.bytes(b.Proof)
}

func (d *decoder) admit() Admit {
	b := Admit{PublicKey: d.key(), Name: d.name()}
	d.fixed(b.Grant[:])
	d.fixed(b.Binding[:])
	b.Proof = d.bytes(ed25519.SignatureSize)
	return b
}

func (b Grant) encode(e *encoder) {
	e.fixed(b.TokenKey)
	e.fixed(b.Sponsor[:])
	e.uint(b.ExpiresUnixMillis)
	e.text(b.Note)
}

func (d *decoder) grant(kind Kind) Grant {
	return Grant{
		TokenKey:          d.key(),
		Sponsor:           d.machine(),
		ExpiresUnixMillis: d.uint(maxMillis),
		Note:              d.text(maxNote),
		Member:            kind == KindMemberGrant,
	}
}

func (b Remove) encode(e *encoder) {
	e.fixed(b.Machine[:])
	e.text(b.Reason)
	e.flag(b.Distrust)
	e.cut(b.Cut)
}

func (e *encoder) cut(cut crdt.Heads) {
	e.uint(uint64(len(cut)))
	for _, actor := range slices.SortedFunc(maps.Keys(cut), crdt.ActorID.Compare) {
		head := cut[actor]
		e.fixed(actor[:])
		e.uint(head.Seq)
		e.fixed(head.Hash[:])
	}
}

func (d *decoder) remove() Remove {
	return Remove{Machine: d.machine(), Reason: d.text(MaxReason), Distrust: d.flag(), Cut: d.cut()}
}

func (d *decoder) cut() crdt.Heads {
	cut := crdt.Heads{}
	var actors []crdt.ActorID
	for range d.count(MaxCut) {
		var actor crdt.ActorID
		var head crdt.Head
		d.fixed(actor[:])
		head.Seq = d.uint(maxStamp)
		d.fixed(head.Hash[:])
		actors = append(actors, actor)
		cut[actor] = head
	}
	if !ascending(actors, crdt.ActorID.Compare) {
		d.fail("the actors of a cut are repeated or out of order")
	}
	return cut
}

func (d *decoder) machine() crdt.MachineID {
	var id crdt.MachineID
	d.fixed(id[:])
	return id
}

func (d *decoder) key() ed25519.PublicKey {
	key := make(ed25519.PublicKey, ed25519.PublicKeySize)
	d.fixed(key)
	return key
}

func (d *decoder) name() string {
	name := d.text(maxName)
	if err := CheckName(name); err != nil && d.err == nil {
		d.fail("%w", err)
	}
	return name
}

func ascending[T any](list []T, compare func(a, b T) int) bool {
	for i := 1; i < len(list); i++ {
		if compare(list[i-1], list[i]) >= 0 {
			return false
		}
	}
	return true
}

// admission returns the admitting part of a body, and removal the removing part. A Replace has
// both, and each is judged by its own rule.
func admission(b Body) (Admit, bool) {
	switch b := b.(type) {
	case Admit:
		return b, true
	case Replace:
		return b.Admit, true
	}
	return Admit{}, false
}

func removal(b Body) (Remove, bool) {
	switch b := b.(type) {
	case Remove:
		return b, true
	case Replace:
		return b.Remove, true
	}
	return Remove{}, false
}
