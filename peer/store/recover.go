package store

import (
	"fmt"

	"github.com/dgraph-io/badger/v4"

	"starling.dev/starling/crdt"
)

// Recovery is the result of reading the whole store.
type Recovery struct {
	// Verdict compares the database with the high-water file.
	Verdict Verdict
	// Own is the peer's own actor and head as of the last commit in the database. It is
	// zero if the peer never wrote.
	Own crdt.HighWater
	// Batches is the number of batches passed to fn, and Entries the number of changes in
	// them.
	Batches, Entries int
	// Damaged lists the stored records that can't be read.
	Damaged []Damage
	// Gaps lists the missing entries before later ones of the same actor.
	Gaps []crdt.Range
	// LostBatches and LostLocals mean that keys are missing, or that old ones came back.
	// Their number and the sum of their checksums reveal that even without a gap or damage.
	LostBatches, LostLocals bool
}

// Damage is a record that does not match its checksum, or does not decode. Without an actor
// and a local key it is a record of the store itself, such as that of the last commit.
type Damage struct {
	Actor crdt.ActorID // of a batch
	First uint64       // its first entry
	Local string       // the key, for a local value
	Err   error
}

// Sound reports whether the store has no problem at all.
func (r Recovery) Sound() bool {
	return r.Verdict.State == Clean && len(r.Damaged) == 0 && len(r.Gaps) == 0 &&
		!r.LostBatches && !r.LostLocals
}

// Recover reads and checks the whole store, and passes every sound batch to fn in the order
// of (actor, first). It stops at the first error of fn. It returns the problems that it
// finds, and then accepts the store as it is: the next commit starts from there, and a loss
// is not reported after that.
//
// fn must not call the store. Other calls wait until Recover returns.
func (s *Store) Recover(fn func(crdt.Batch) error) (Recovery, error) {
	return s.recover(fn, func(txn *badger.Txn, r *recovery) error {
		batches, err := scan(txn, []byte{prefixBatch}, r.batch)
		if err != nil {
			return err
		}
		r.LostBatches = batches != s.last.batches
		s.last.batches = batches
		return nil
	})
}

// recover reads the batches with read, and then the local keys.
func (s *Store) recover(fn func(crdt.Batch) error, read func(*badger.Txn, *recovery) error) (Recovery, error) {
	s.gate.Lock()
	defer s.gate.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return Recovery{}, ErrClosed
	}
	r := recovery{
		Recovery: Recovery{Verdict: s.verdict, Own: s.last.mark.own},
		fn:       fn,
		firsts:   map[crdt.ActorID]uint64{},
	}
	if s.metaErr != nil {
		r.Damaged = append(r.Damaged, Damage{Err: s.metaErr})
	}
	err := s.db.View(func(txn *badger.Txn) error {
		if err := read(txn, &r); err != nil {
			return err
		}
		locals, err := scan(txn, []byte{prefixLocal}, r.local)
		if err != nil {
			return err
		}
		r.LostLocals = locals != s.last.locals
		s.last.locals = locals
		s.firsts = r.firsts
		return nil
	})
	if err != nil {
		return r.Recovery, fmt.Errorf("recover: %w", err)
	}
	if r.bytes > trimAbove {
		if err := s.trim(); err != nil {
			s.broken = err
			return r.Recovery, fmt.Errorf("recover: %w", err)
		}
	}
	return r.Recovery, nil
}

// recovery tracks the actors' logs while they are read in order.
type recovery struct {
	Recovery
	fn    func(crdt.Batch) error
	actor crdt.ActorID
	next  uint64 // the entry that the actor's next batch must begin with
	// firsts holds the first entry of each actor's last batch, even if that is damaged.
	firsts map[crdt.ActorID]uint64
	bytes  int
}

func (r *recovery) batch(rec record) error {
	actor, first, ok := parseBatchKey(rec.base)
	if !ok {
		r.Damaged = append(r.Damaged, Damage{Err: fmt.Errorf("%w: unknown key %x", ErrDamaged, rec.base)})
		return nil
	}
	r.firsts[actor] = first // they come in order
	b, err := decodeBatch(rec)
	if err != nil {
		r.Damaged = append(r.Damaged, Damage{Actor: actor, First: first, Err: err})
		return nil
	}
	r.bytes += len(rec.payload)
	r.follow(actor, first)
	r.next = max(r.next, first+uint64(len(b.Changes)))
	r.Batches++
	r.Entries += len(b.Changes)
	return r.fn(b)
}

// follow records a gap before the batch that begins with first.
func (r *recovery) follow(actor crdt.ActorID, first uint64) {
	if actor != r.actor {
		r.actor, r.next = actor, 1
	}
	if first > r.next {
		r.Gaps = append(r.Gaps, crdt.Range{Actor: actor, From: r.next, To: first - 1})
	}
}

func (r *recovery) local(rec record) error {
	if rec.err != nil {
		r.Damaged = append(r.Damaged, Damage{Local: parseLocalKey(rec.base), Err: rec.err})
	}
	return nil
}

func decodeBatch(rec record) (crdt.Batch, error) {
	if rec.err != nil {
		return crdt.Batch{}, rec.err
	}
	b, err := crdt.DecodeBatch(rec.payload)
	if err != nil {
		return crdt.Batch{}, fmt.Errorf("decode batch: %w", err)
	}
	return b, nil
}
