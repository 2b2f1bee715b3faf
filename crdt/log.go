package crdt

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Verdict is a log's decision about a batch.
type Verdict uint8

// The verdicts. Only New and Overlap add entries.
const (
	New          Verdict = iota + 1 // follows the head
	Overlap                         // begins at or below the head, agrees with the log, and continues it
	Duplicate                       // the log has all of its entries
	Gap                             // entries before it are missing
	Unknown                         // not the actor's first batch, and the actor is unknown
	Equivocation                    // contradicts what the actor signed before
	Refused                         // the actor equivocated at or before the batch's last entry
)

// String returns the name of the verdict.
func (v Verdict) String() string {
	names := [...]string{"?", "new", "overlap", "duplicate", "gap", "unknown actor", "equivocation", "refused"}
	if int(v) < len(names) {
		return names[v]
	}
	return names[0]
}

// ErrBirth is wrapped if a batch's birth is missing, misplaced or not its actor's.
var ErrBirth = errors.New("the birth does not match the actor")

// Accepted is the result of [Log.Accept].
type Accepted struct {
	Verdict Verdict
	// From is the sequence number of Changes[0]. For a Gap it is the first missing entry, and for
	// an Equivocation the first refused one.
	From uint64
	// Changes are the batch's entries that are new to the log.
	Changes [][]byte
	// Head is the actor's head afterwards.
	Head Head
}

// Fork proves that an actor signed two histories. Batch, validly signed, has the entry Seq with the
// hash Theirs, while the log has it with the hash Ours. Other is the log's own batch with that
// entry, for callers that keep both halves of the proof.
type Fork struct {
	Actor        ActorID
	Seq          uint64
	Ours, Theirs ID
	Batch, Other Batch
}

// LogConfig configures a [Log].
type LogConfig struct {
	// HashAt returns the hash of a stored entry. It is called for batches that end below the head,
	// and when two logs disagree. Required.
	HashAt func(actor ActorID, seq uint64) (ID, bool)
}

func (c LogConfig) validate() error {
	if c.HashAt == nil {
		return errors.New("configure log: HashAt is required")
	}
	return nil
}

// Log tracks the head of each actor. The entries themselves are in the store. Invariant: a head's
// hash covers its actor's whole log up to it, and no head is at or after the actor's fork.
type Log struct {
	cfg    LogConfig
	heads  Heads
	births map[ActorID]Birth
	forks  map[ActorID]Fork
	sums   Sums
	digest ID // of sums; zero if outdated
}

// NewLog returns an empty log.
func NewLog(cfg LogConfig) (*Log, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	return &Log{cfg: cfg, heads: Heads{}, births: map[ActorID]Birth{}, forks: map[ActorID]Fork{}}, nil
}

// Restore restores an actor's birth and head from a store. Call it before any Accept.
func (l *Log) Restore(actor ActorID, birth Birth, head Head) error {
	if birth.ActorID() != actor {
		return fmt.Errorf("restore actor %s: %w", actor, ErrBirth)
	}
	l.births[actor] = birth
	l.setHead(actor, head)
	return nil
}

// Accept judges a batch and moves the head past its new entries. The caller must have verified the
// signature with [Batch.Verify]. An error means that no honest actor signs such a batch. The log is
// then unchanged.
func (l *Log) Accept(b Batch) (Accepted, error) {
	if len(b.Changes) == 0 || b.First == 0 {
		return Accepted{}, fmt.Errorf("accept batch of actor %s: it has no entries", b.Actor)
	}
	if (b.First == 1) != (b.Birth != nil) || b.Birth != nil && b.Birth.ActorID() != b.Actor {
		return Accepted{}, fmt.Errorf("accept batch of actor %s: %w", b.Actor, ErrBirth)
	}
	head := l.heads[b.Actor]
	_, known := l.births[b.Actor]
	switch fork, forked := l.forks[b.Actor]; {
	case forked && b.Last() >= fork.Seq && head.Seq+1 >= fork.Seq:
		return Accepted{Verdict: Refused, From: fork.Seq, Head: head}, nil
	case !known && b.First > 1:
		return Accepted{Verdict: Unknown, From: 1}, nil
	case b.First > head.Seq+1:
		return Accepted{Verdict: Gap, From: head.Seq + 1, Head: head}, nil
	}
	return l.chain(b, head), nil
}

// chain compares a batch that touches or overlaps the head with the log, and accepts its new entries.
func (l *Log) chain(b Batch, head Head) Accepted {
	hashes := b.Hashes()
	if seq, ours, theirs := l.contradiction(b, hashes, head); seq > 0 {
		return l.convict(Fork{Actor: b.Actor, Seq: seq, Ours: ours, Theirs: theirs, Batch: b})
	}
	if b.Last() <= head.Seq {
		return Accepted{Verdict: Duplicate, From: head.Seq + 1, Head: head}
	}
	verdict := New
	if b.First <= head.Seq {
		verdict = Overlap
	}
	last := b.Last()
	if fork, forked := l.forks[b.Actor]; forked {
		last = min(last, fork.Seq-1)
	}
	if b.Birth != nil {
		l.births[b.Actor] = *b.Birth
	}
	next := Head{last, hashes[last-b.First]}
	l.setHead(b.Actor, next)
	return Accepted{verdict, head.Seq + 1, b.Changes[head.Seq+1-b.First : last+1-b.First], next}
}

// contradiction returns the first entry for which the batch and the log have different hashes, or 0
// if they agree. Since hashes are chained, one comparison at the last common entry covers all
// entries before it.
func (l *Log) contradiction(b Batch, hashes []ID, head Head) (seq uint64, ours, theirs ID) {
	if head.Seq == 0 {
		return 0, ID{}, ID{}
	}
	common := min(head.Seq, b.Last())
	if h, ok := l.hashAt(b.Actor, common, head); !ok || h == hashOf(b, hashes, common) {
		return 0, ID{}, ID{}
	}
	for seq = max(b.First, 2) - 1; seq <= common; seq++ {
		theirs = hashOf(b, hashes, seq)
		if ours, ok := l.hashAt(b.Actor, seq, head); ok && ours != theirs {
			return seq, ours, theirs
		}
	}
	return 0, ID{}, ID{}
}

// Contradicts reports whether a batch has another hash than the log for a known entry.
func (l *Log) Contradicts(b Batch) bool {
	head := l.heads[b.Actor]
	if len(b.Changes) == 0 || b.First == 0 || b.First > head.Seq {
		return false
	}
	seq, _, _ := l.contradiction(b, b.Hashes(), head)
	return seq > 0
}

func (l *Log) hashAt(actor ActorID, seq uint64, head Head) (ID, bool) {
	if seq == head.Seq {
		return head.Hash, true
	}
	return l.cfg.HashAt(actor, seq)
}

// hashOf returns the batch's hash of the entry seq, from First-1 to Last.
func hashOf(b Batch, hashes []ID, seq uint64) ID {
	if seq < b.First {
		return b.Prev
	}
	return hashes[seq-b.First]
}

// convict refuses the actor from the fork on. All peers that learn of the fork end with the same
// head, the last entry before it, whichever branch they had.
func (l *Log) convict(f Fork) Accepted {
	if known, ok := l.forks[f.Actor]; !ok || f.Seq < known.Seq {
		l.forks[f.Actor] = f
	}
	if l.heads[f.Actor].Seq >= f.Seq {
		before := Head{Seq: f.Seq - 1}
		if before.Seq > 0 {
			before.Hash, _ = l.cfg.HashAt(f.Actor, before.Seq)
		}
		l.setHead(f.Actor, before)
	}
	return Accepted{Verdict: Equivocation, From: f.Seq, Head: l.heads[f.Actor]}
}

// Convict applies a proof from another peer or from the store. The caller must have verified that
// the actor signed both halves. Convict reports whether accepted entries are now refused, in which
// case their objects must be folded again.
func (l *Log) Convict(f Fork) bool {
	before := l.heads[f.Actor].Seq
	l.convict(f)
	return l.heads[f.Actor].Seq < before
}

func (l *Log) setHead(actor ActorID, h Head) {
	l.digest = ID{}
	if old, ok := l.heads[actor]; ok {
		l.sums.Remove(actor, headHash(actor, old))
		delete(l.heads, actor)
	}
	if h.Seq == 0 {
		return
	}
	l.heads[actor] = h
	l.sums.Add(actor, headHash(actor, h))
}

func headHash(actor ActorID, h Head) ID {
	b := binary.BigEndian.AppendUint64(append(make([]byte, 0, 56), actor[:]...), h.Seq)
	return sha256.Sum256(append(b, h.Hash[:]...))
}

// Head returns an actor's head. Its Seq is 0 if no entry is known.
func (l *Log) Head(actor ActorID) Head { return l.heads[actor] }

// Heads returns a copy of all heads.
func (l *Log) Heads() Heads { return maps.Clone(l.heads) }

// Digest returns the hash of all heads. Equal heads have equal digests.
func (l *Log) Digest() ID {
	if l.digest.IsZero() {
		l.digest = l.sums.Digest()
	}
	return l.digest
}

// Sums returns the hashes of the heads, by bucket.
func (l *Log) Sums() Sums { return l.sums }

// Birth returns the birth that opens an actor's log.
func (l *Log) Birth(actor ActorID) (Birth, bool) {
	b, ok := l.births[actor]
	return b, ok
}

// Key returns the public key that verifies an actor's batches.
func (l *Log) Key(actor ActorID) (ed25519.PublicKey, bool) {
	b, ok := l.births[actor]
	return b.PublicKey, ok
}

// Forks returns the proofs against actors that equivocated, sorted by actor.
func (l *Log) Forks() []Fork {
	return slices.SortedFunc(maps.Values(l.forks), func(a, b Fork) int { return a.Actor.Compare(b.Actor) })
}

// Refused returns the first refused entry of an actor that equivocated.
func (l *Log) Refused(actor ActorID) (from uint64, refused bool) {
	f, ok := l.forks[actor]
	return f.Seq, ok
}

// Dominates reports whether h includes everything that o includes. An answer from h is then at
// least as new as the cursor o.
func (h Heads) Dominates(o Heads) bool {
	for actor, head := range o {
		if h[actor].Seq < head.Seq {
			return false
		}
	}
	return true
}
