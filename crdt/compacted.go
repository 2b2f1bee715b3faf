package crdt

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
)

// A log shrinks by compaction: an entry that has no effect any more is replaced by a stub, which is
// the ID of its change. The log keeps its hashes and signatures. A peer that holds only the stub
// must know that nothing was withheld from it, so the machine states which entries of its log are
// compacted ([Compacted]). Law: a covered entry has no effect at any replica, whether its content
// is there or not. So the state follows from the entries and the statements, whichever replica
// compacted what.

// A stub is stubTag, with which no encoded change begins, and the ID.
const (
	stubTag = 0
	stubLen = 1 + len(ID{})
)

// StubOf returns the stub that replaces a compacted change.
func StubOf(change ID) []byte { return append([]byte{stubTag}, change[:]...) }

// IsStub reports whether an entry is a stub.
func IsStub(raw []byte) bool { return len(raw) == stubLen && raw[0] == stubTag }

// Stubs reports whether the batch contains stubs.
func (b Batch) Stubs() bool {
	for _, c := range b.Changes {
		if IsStub(c) {
			return true
		}
	}
	return false
}

// Compacted is a machine's signed statement about a segment of one of its logs: the entries in Seqs
// have no effect. A segment's statements add up.
type Compacted struct {
	// PublicKey and Nonce are those of the actor's birth. The actor's ID follows from them, so that
	// the statement can be read before the log.
	PublicKey []byte
	Nonce     uint64
	Seqs      Seqs
	// Presumes is how much of other logs was covered when this was stated, sorted by segment. A
	// peer that knows of less does not apply the statement yet. Otherwise it might drop the
	// deletion of an incarnation whose creation still has its effect there.
	Presumes []Presumed
	Sig      []byte
}

// Presumed is the minimum number of covered entries of a segment.
type Presumed struct {
	Segment Segment
	Count   uint64
}

const domainCompacted = "starling compacted\x00"

// Actor returns the actor whose log the statement is about.
func (c Compacted) Actor() ActorID { return NewActorID(c.PublicKey, c.Nonce) }

// Segment returns the segment that the statement is about.
func (c Compacted) Segment() Segment { return SegmentOf(c.Actor(), c.Seqs[0].From) }

func (c Compacted) body() []byte {
	b := appendString([]byte{version}, string(c.PublicKey))
	b = c.Seqs.AppendTo(binary.BigEndian.AppendUint64(b, c.Nonce))
	b = binary.AppendUvarint(b, uint64(len(c.Presumes)))
	for _, p := range c.Presumes {
		b = binary.AppendUvarint(append(b, p.Segment.Actor[:]...), p.Segment.N)
		b = binary.AppendUvarint(b, p.Count)
	}
	return b
}

// presumes decodes the presumed segments, which are sorted. Their number is bounded, since each
// covered entry has at most one creation in another segment.
func (r *reader) presumes() (all []Presumed) {
	for range r.uvarint(SegmentLen, "presumed segments") {
		p := Presumed{Segment{r.actor("presumed actor"), r.uvarint(maxSeq/SegmentLen, "presumed segment")}, r.uvarint(SegmentLen, "presumed entries")}
		if p.Count == 0 || len(all) > 0 && all[len(all)-1].Segment.Compare(p.Segment) >= 0 {
			r.fail("presumed segments", "are empty or not in order")
		}
		if r.err != nil {
			return nil
		}
		all = append(all, p)
	}
	return all
}

func (c Compacted) signingBytes() []byte {
	h := sha256.Sum256(c.body())
	return append([]byte(domainCompacted), h[:]...)
}

// SignCompacted returns the statement with its signature.
func SignCompacted(c Compacted, sign Signer) Compacted {
	c.Sig = sign(c.signingBytes())
	return c
}

// Verify checks the signature. The error wraps [ErrBadSignature].
func (c Compacted) Verify(verify Verifier) error {
	if !verify(ed25519.PublicKey(c.PublicKey), c.signingBytes(), c.Sig) {
		return fmt.Errorf("verify the statement about compacted entries of actor %s: %w", c.Actor(), ErrBadSignature)
	}
	return nil
}

// Encode returns the form in which the statement is stored and sent.
func (c Compacted) Encode() []byte { return appendString(c.body(), string(c.Sig)) }

// DecodeCompacted decodes the result of [Compacted.Encode]. It does not check the signature.
func DecodeCompacted(b []byte) (Compacted, error) {
	r := &reader{}
	if len(b) > MaxBatch {
		r.fail("the statement", "is too large")
		return Compacted{}, r.end("statement about compacted entries")
	}
	r.rest = string(b)
	if r.byte("version") != version {
		r.fail("the version", "is unknown")
	}
	c := Compacted{PublicKey: []byte(r.bytes(ed25519.PublicKeySize, "public key"))}
	if len(c.PublicKey) != ed25519.PublicKeySize {
		r.fail("public key", "is not of 32 bytes")
	}
	c.Nonce = r.uint64("nonce")
	switch c.Seqs = r.seqs(); {
	case len(c.Seqs) == 0:
		r.fail("the statement", "covers nothing")
	case c.Seqs[len(c.Seqs)-1].To > c.Segment().Span().To:
		r.fail("the statement", "covers entries of several segments")
	}
	c.Presumes = r.presumes()
	c.Sig = []byte(r.bytes(MaxSig, "signature"))
	if err := r.end("statement about compacted entries"); err != nil {
		return Compacted{}, err
	}
	return c, nil
}

// Superseded reports whether the state would be the same without a change that it has folded: a
// result by the owner of its step that lost against another result. Such a change has no effect
// while the winner stays, however the winner is judged later, since winners are chosen before they
// are judged. The change's place must be set.
func (s *State) Superseded(c Change, id ID) bool {
	sh := shapeOf(&c)
	if s.room.holds(id) || c.Level > s.level || sh.malformed != "" || !sh.result {
		return false
	}
	sl := s.at(c.Object)
	if sl == nil {
		return false
	}
	defer s.trim()
	line, gen := sl.incarnation(c.Incarnation)
	if line == nil || line.root().refused != "" || s.trespass(&c, line.root().author) != "" {
		return false
	}
	o := line.gens[gen]
	for i := range c.Ops {
		op := &c.Ops[i]
		at, found := o.result(s.cfg.registerOf(&c, op))
		if !found || o.results[at].change == id {
			return false
		}
		if lost := compareResults(o.id, stepResult{step: op.Path, body: op.Register.encoded(), stamp: c.HLC, change: id}, o.results[at]); lost >= 0 {
			return false
		}
	}
	return true
}
