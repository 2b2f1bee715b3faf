package wire

import (
	"bytes"
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/quorum"
)

func appendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

// AppendList appends a list that [Reader.List] reads.
func AppendList(b []byte, items [][]byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(items)))
	for _, it := range items {
		b = append(binary.AppendUvarint(b, uint64(len(it))), it...)
	}
	return b
}

func appendHeads(b []byte, heads crdt.Heads) []byte {
	actors := slices.SortedFunc(maps.Keys(heads), func(x, y crdt.ActorID) int { return bytes.Compare(x[:], y[:]) })
	b = binary.AppendUvarint(b, uint64(len(actors)))
	for _, a := range actors {
		h := heads[a]
		b = append(binary.AppendUvarint(append(b, a[:]...), h.Seq), h.Hash[:]...)
	}
	return b
}

func appendRanges(b []byte, ranges []crdt.Range) []byte {
	b = binary.AppendUvarint(b, uint64(len(ranges)))
	for _, r := range ranges {
		b = binary.AppendUvarint(binary.AppendUvarint(append(b, r.Actor[:]...), r.From), r.To)
	}
	return b
}

// errTruncated is the error for a message that ends too early.
var errTruncated = errors.New("message ends too early")

// Reader reads the fields of a frame, or of a record on disk, in the order in which they were
// appended. After the first error it returns zero values.
type Reader struct {
	Rest []byte // the unread part
	Err  error  // the first error
}

func (r *Reader) take(n int) []byte {
	if r.Err == nil && n > len(r.Rest) {
		r.Err = errTruncated
	}
	if r.Err != nil {
		return nil
	}
	out := r.Rest[:n:n]
	r.Rest = r.Rest[n:]
	return out
}

// Uvarint reads an unsigned varint.
func (r *Reader) Uvarint() uint64 {
	v, n := binary.Uvarint(r.Rest)
	if r.Err == nil && n <= 0 {
		r.Err = errTruncated
	}
	if r.Err != nil {
		return 0
	}
	r.Rest = r.Rest[n:]
	return v
}

// count reads the length of a list whose items take at least size bytes each.
func (r *Reader) count(limit, size int) int {
	n := r.Uvarint()
	if r.Err == nil && (n > uint64(limit) || n*uint64(size) > uint64(len(r.Rest))) {
		r.Err = errTruncated
		return 0
	}
	return int(n)
}

func (r *Reader) bool() bool {
	b := r.take(1)
	return len(b) == 1 && b[0] == 1
}

func (r *Reader) id() (id crdt.ID) {
	copy(id[:], r.take(len(id)))
	return id
}

func (r *Reader) actor() (a crdt.ActorID) {
	copy(a[:], r.take(len(a)))
	return a
}

// Machine reads the ID of a machine.
func (r *Reader) Machine() (id crdt.MachineID) {
	copy(id[:], r.take(len(id)))
	return id
}

// List reads a list of byte strings.
func (r *Reader) List() [][]byte {
	n := r.count(MaxRecords, 1)
	items := make([][]byte, 0, n)
	for range n {
		items = append(items, r.take(r.count(MaxFrame, 1)))
	}
	return items
}

func (r *Reader) ids() []crdt.ID {
	n := r.count(MaxRecords, 32)
	ids := make([]crdt.ID, 0, n)
	for range n {
		ids = append(ids, r.id())
	}
	return ids
}

func (r *Reader) heads() crdt.Heads {
	n := r.count(maxActors, 16+1+32)
	heads := make(crdt.Heads, n)
	for range n {
		a := r.actor()
		heads[a] = crdt.Head{Seq: r.Uvarint(), Hash: r.id()}
	}
	return heads
}

func (r *Reader) ranges() []crdt.Range {
	n := r.count(maxActors, 16+1+1)
	ranges := make([]crdt.Range, 0, n)
	for range n {
		ranges = append(ranges, crdt.Range{Actor: r.actor(), From: r.Uvarint(), To: r.Uvarint()})
	}
	return ranges
}

func (r *Reader) phase() quorum.Phase {
	b := r.take(1)
	if len(b) == 0 {
		return 0
	}
	return quorum.Phase(b[0])
}

// AppendBallot appends a ballot, as voters also sign it.
func AppendBallot(b []byte, x quorum.Ballot) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(b, x.Epoch), x.Counter)
	return binary.AppendUvarint(append(b, x.Machine[:]...), x.Nonce)
}

func (r *Reader) ballot() quorum.Ballot {
	return quorum.Ballot{Epoch: r.Uvarint(), Counter: r.Uvarint(), Machine: r.Machine(), Nonce: r.Uvarint()}
}

// AppendBytes appends a byte string that [Reader.Bytes] reads.
func AppendBytes(b, v []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(v))), v...)
}

// Bytes reads a byte string of up to [MaxValue] bytes. It returns nil for an empty one, the value of a
// register that was never written.
func (r *Reader) Bytes() []byte {
	n := r.count(MaxValue, 1)
	if n == 0 {
		return nil
	}
	return r.take(n)
}

// AppendAcceptor appends the state of a register.
func AppendAcceptor(b []byte, a quorum.Acceptor) []byte {
	return AppendBytes(AppendBallot(AppendBallot(b, a.Promised), a.Accepted), a.Value)
}

// Acceptor reads the state of a register.
func (r *Reader) Acceptor() quorum.Acceptor {
	return quorum.Acceptor{Promised: r.ballot(), Accepted: r.ballot(), Value: r.Bytes()}
}
