package store

import (
	"errors"
	"fmt"

	"github.com/dgraph-io/badger/v4"

	"starling.dev/starling/crdt"
)

// record is the data stored under one base key.
type record struct {
	base    []byte
	payload []byte
	parts   int      // number of stored parts; 0 if there is no record
	raw     [][]byte // the stored values of the parts
	digest  digest   // of the stored parts that have a checksum
	err     error    // wraps ErrDamaged if the payload is damaged
}

// add appends the next stored part to the record.
func (r *record) add(value []byte) {
	r.parts++
	r.raw = append(r.raw, value)
	if len(value) >= partHeader {
		r.digest = r.digest.add(digest{1, uint64(partSum(value))})
	}
}

// finish checks the parts and joins them to the payload.
func (r *record) finish() {
	want := 0
	for i, value := range r.raw {
		count, chunk, err := openPart(partKey(r.base, i), value)
		if err != nil {
			r.err = err
			return
		}
		if i == 0 {
			want = count
		}
		r.payload = appendChunk(r.payload, chunk, i)
	}
	if want != r.parts {
		r.err = fmt.Errorf("%w: %d of %d parts", ErrDamaged, r.parts, want)
	}
}

// appendChunk avoids a copy for the usual record of one part.
func appendChunk(payload, chunk []byte, part int) []byte {
	if part == 0 {
		return chunk[:len(chunk):len(chunk)]
	}
	return append(payload, chunk...)
}

// readRecord reads the record under a base key. If none exists, parts is 0. If the record
// does not match its checksums, or Badger's, err is set.
func readRecord(txn *badger.Txn, base []byte) record {
	r := record{base: base}
	for {
		key := partKey(base, r.parts)
		value, err := readValue(txn, key)
		if err != nil {
			r.parts++
			r.err = fmt.Errorf("%w: read: %w", ErrDamaged, err)
			return r
		}
		if value == nil {
			break
		}
		r.add(value)
		if count, chunk, err := openPart(key, value); err == nil && r.parts == 1 && count == 1 {
			r.payload = chunk // the usual record has one part, which is already checked
			return r
		}
	}
	if r.parts > 0 {
		r.finish()
	}
	return r
}

// readValue returns nil if the key doesn't exist. No stored value is empty.
func readValue(txn *badger.Txn, key []byte) ([]byte, error) {
	item, err := txn.Get(key)
	if errors.Is(err, badger.ErrKeyNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return item.ValueCopy(nil)
}

// Get returns the value of a local key, or nil if the key doesn't exist.
func (s *Store) Get(key string) ([]byte, error) {
	var value []byte
	err := s.view(func(txn *badger.Txn) error {
		r := readRecord(txn, localKey(key))
		value = r.payload
		return r.err
	})
	if err != nil {
		return nil, fmt.Errorf("get local key %q: %w", key, err)
	}
	return value, nil
}

// Local returns the local keys with a prefix, in order, with their values. It skips damaged
// ones and names them in the error, which it returns together with the others.
func (s *Store) Local(prefix string) ([]crdt.LocalWrite, error) {
	var out []crdt.LocalWrite
	var damaged []error
	err := s.view(func(txn *badger.Txn) error {
		_, err := scan(txn, append([]byte{prefixLocal}, prefix...), func(r record) error {
			if r.err != nil {
				damaged = append(damaged, fmt.Errorf("local key %q: %w", parseLocalKey(r.base), r.err))
				return nil
			}
			value := append([]byte{}, r.payload...) // an empty value is not nil
			out = append(out, crdt.LocalWrite{Key: parseLocalKey(r.base), Value: value})
			return nil
		})
		return err
	})
	return out, errors.Join(append(damaged, err)...)
}

// Batches returns an actor's batches in order, beginning with the one that contains entry
// from. They have at most maxBytes together, but it returns at least one if there is any.
// It stops before a damaged batch or a gap, because later batches could not be chained.
func (s *Store) Batches(actor crdt.ActorID, from uint64, maxBytes int) ([]crdt.Batch, error) {
	var out []crdt.Batch
	err := s.view(func(txn *badger.Txn) error {
		first, err := firstOfBatch(txn, actor, from)
		if err != nil {
			return err
		}
		out, err = collect(txn, actor, first, maxBytes)
		return err
	})
	if err != nil {
		return out, fmt.Errorf("read log of %s from %d: %w", actor, from, err)
	}
	// The first batch begins at or before from, but it may also end before it.
	if len(out) > 0 && out[0].First+uint64(len(out[0].Changes)) <= from {
		out = out[1:]
	}
	return out, nil
}

// ReadRange returns the encoded batches of a range, from its start: about maxBytes in all, but at
// least one batch if there is any.
func (s *Store) ReadRange(r crdt.Range, maxBytes int) ([][]byte, error) {
	batches, err := s.Batches(r.Actor, r.From, maxBytes)
	if err != nil {
		return nil, err
	}
	var raw [][]byte
	for _, b := range batches {
		if b.First > r.To {
			break
		}
		raw = append(raw, b.Encode())
	}
	return raw, nil
}

// HashAt returns the hash of a stored entry.
func (s *Store) HashAt(actor crdt.ActorID, seq uint64) (crdt.ID, bool) {
	batches, err := s.Batches(actor, seq, 1)
	if err != nil || len(batches) == 0 || batches[0].First > seq || batches[0].Last() < seq {
		return crdt.ID{}, false
	}
	return batches[0].Hashes()[seq-batches[0].First], true
}

// firstOfBatch returns the first entry of the last batch that begins at or before from. If
// there is no such batch, it returns from.
func firstOfBatch(txn *badger.Txn, actor crdt.ActorID, from uint64) (uint64, error) {
	it := txn.NewIterator(badger.IteratorOptions{Reverse: true, Prefix: batchKey(actor, 0)[:1+actorLen]})
	defer it.Close()
	it.Seek(partKey(batchKey(actor, from), 1<<16-1))
	if !it.Valid() {
		return from, nil
	}
	base, _, _ := splitKey(it.Item().Key())
	_, first, ok := parseBatchKey(base)
	if !ok {
		return 0, fmt.Errorf("%w: key %x", ErrDamaged, it.Item().Key())
	}
	return first, nil
}

func collect(txn *badger.Txn, actor crdt.ActorID, first uint64, maxBytes int) ([]crdt.Batch, error) {
	it := txn.NewIterator(iteratorOptions(batchKey(actor, 0)[:1+actorLen]))
	defer it.Close()
	it.Seek(batchKey(actor, first))
	var out []crdt.Batch
	size := 0
	_, err := scanFrom(it, func(r record) error {
		size += len(r.payload)
		if len(out) > 0 && size > maxBytes {
			return errStop
		}
		b, err := decodeBatch(r)
		if err != nil && len(out) == 0 {
			return err
		}
		if err != nil || len(out) > 0 && b.First != out[len(out)-1].Last()+1 {
			return errStop
		}
		out = append(out, b)
		return nil
	})
	if errors.Is(err, errStop) {
		err = nil
	}
	return out, err
}

func (s *Store) view(fn func(*badger.Txn) error) error {
	s.gate.RLock()
	defer s.gate.RUnlock()
	s.mu.Lock()
	closed := s.closed
	s.mu.Unlock()
	if closed {
		return ErrClosed
	}
	return s.db.View(fn)
}
