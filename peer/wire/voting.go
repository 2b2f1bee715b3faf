package wire

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/quorum"
)

// Propose carries the request of a round to a voter, for the register Key.
type Propose struct {
	Key     string
	Request quorum.Request
}

// Answered is a voter's reply. Vote is its signature if it accepted the next voter set. In a promise for the register of a lease, Vote
// is the time for which the lease may still be in use: nanoseconds as a uvarint. Versions before 0.4.0 leave that out.
type Answered struct {
	Key   string
	Reply quorum.Reply
	Vote  []byte
}

// Candidate asks a machine whether it wants a seat in the voter set after Set (Ask), or requests a
// seat with the given token.
type Candidate struct {
	Ask       bool
	Set       crdt.ID
	Token     uint64
	Signature []byte
}

// MaxRegisters bounds the registers of a voter, so that all of them fit into one Copy.
const MaxRegisters = 16_384

// MaxValue bounds the size of a register's value and of its key.
const MaxValue = 4 << 10

// CopyAsk requests the registers of a previous voter, once that voter has adopted Set.
type CopyAsk struct{ Set crdt.ID }

// Copy holds all registers of a previous voter at the time when it had adopted Set.
type Copy struct {
	Set       crdt.ID
	Registers []Register
}

// Register is one voter's state of one register.
type Register struct {
	Key      string
	Acceptor quorum.Acceptor
}

func (Propose) kind() byte   { return 33 }
func (Answered) kind() byte  { return 34 }
func (Candidate) kind() byte { return 35 }
func (CopyAsk) kind() byte   { return 36 }
func (Copy) kind() byte      { return 37 }

// appendVoting appends the fields of this file's messages.
func appendVoting(b []byte, m Message) []byte {
	switch m := m.(type) {
	case Propose:
		b = append(AppendBytes(b, []byte(m.Key)), byte(m.Request.Phase))
		return AppendBytes(AppendBallot(b, m.Request.Ballot), m.Request.Value)
	case Answered:
		p := m.Reply
		b = AppendBallot(append(AppendBytes(b, []byte(m.Key)), byte(p.Phase)), p.Ballot)
		b = AppendAcceptor(appendBool(b, p.OK), quorum.Acceptor{Promised: p.Promised, Accepted: p.Accepted, Value: p.Value})
		return AppendBytes(b, m.Vote)
	case Candidate:
		b = append(appendBool(b, m.Ask), m.Set[:]...)
		return AppendBytes(binary.AppendUvarint(b, m.Token), m.Signature)
	case CopyAsk:
		return append(b, m.Set[:]...)
	case Copy:
		b = binary.AppendUvarint(append(b, m.Set[:]...), uint64(len(m.Registers)))
		for _, r := range m.Registers {
			b = AppendAcceptor(AppendBytes(b, []byte(r.Key)), r.Acceptor)
		}
	}
	return b
}

// voting reads the messages of this file; nil for another kind.
func (r *Reader) voting(kind byte) Message {
	switch kind {
	case Propose{}.kind():
		return Propose{Key: r.register(), Request: quorum.Request{Phase: r.phase(), Ballot: r.ballot(), Value: r.Bytes()}}
	case Answered{}.kind():
		m := Answered{Key: r.register(), Reply: quorum.Reply{Phase: r.phase(), Ballot: r.ballot(), OK: r.bool()}}
		a := r.Acceptor()
		m.Reply.Promised, m.Reply.Accepted, m.Reply.Value = a.Promised, a.Accepted, a.Value
		m.Vote = r.Bytes()
		return m
	case Candidate{}.kind():
		return Candidate{Ask: r.bool(), Set: r.id(), Token: r.Uvarint(), Signature: r.Bytes()}
	case CopyAsk{}.kind():
		return CopyAsk{Set: r.id()}
	case Copy{}.kind():
		m := Copy{Set: r.id()}
		for range r.count(MaxRegisters, 10) {
			m.Registers = append(m.Registers, Register{Key: r.register(), Acceptor: r.Acceptor()})
		}
		return m
	}
	return nil
}

// register reads a register's key. It becomes part of a key on the disk, which can't hold every
// string.
func (r *Reader) register() string {
	key := r.Bytes()
	if r.Err == nil && (len(key) > crdt.MaxName || bytes.IndexByte(key, 0) >= 0) {
		r.Err = fmt.Errorf("%.40q is not the key of a register", key)
	}
	return string(key)
}
