package engine

import (
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"starling.dev/starling/lifecycle"
)

// Note holds the facts about an object at rest that decisions on other objects need: its machine
// and reservation there, its parent, and whether it is gone. A checkpoint stores it with the
// object, so that a start need not decode every object before it answers. The engine believes a
// note only until it first evaluates the object.
type Note struct {
	Life     uint64 // 0 if the object does not exist; then nothing else is set
	Gone     bool
	Moved    bool // it may need its own route or a volume, or has a unique value
	Recent   bool // some of its results are among the latest
	Placed   string
	Reserved lifecycle.Reservation
	Parent   string
}

const (
	gone = 1 << iota
	moved
	recent
)

// Encode returns the note as a checkpoint stores it.
func (n *Note) Encode() string {
	flags := byte(0)
	for i, set := range []bool{n.Gone, n.Moved, n.Recent} {
		if set {
			flags |= 1 << i
		}
	}
	b := append(make([]byte, 0, 64), flags)
	b = binary.BigEndian.AppendUint64(b, n.Life)
	b = binary.AppendVarint(b, n.Reserved.CPU)
	b = binary.AppendVarint(b, n.Reserved.Memory)
	b = binary.AppendUvarint(b, uint64(len(n.Reserved.Ports)))
	for _, port := range slices.Sorted(maps.Keys(n.Reserved.Ports)) {
		b = binary.AppendUvarint(b, uint64(port))
		b = binary.AppendVarint(b, int64(n.Reserved.Ports[port]))
	}
	b = binary.AppendUvarint(b, uint64(len(n.Placed)))
	b = append(b, n.Placed...)
	return string(append(b, n.Parent...))
}

var errDamaged = errors.New("what the checkpoint says of an object can't be read")

// DecodeNote reads an encoded note. The empty string says that nothing is known.
func DecodeNote(s string) (n Note, err error) {
	if s == "" {
		return n, nil // nothing is known
	}
	b := []byte(s)
	if len(b) < 9 {
		return n, errDamaged
	}
	n.Gone, n.Moved, n.Recent = b[0]&gone != 0, b[0]&moved != 0, b[0]&recent != 0
	n.Life = binary.BigEndian.Uint64(b[1:])
	r := reader{rest: b[9:]}
	n.Reserved.CPU, n.Reserved.Memory = r.varint(), r.varint()
	for range r.uvarint(1 << 16) {
		if n.Reserved.Ports == nil {
			n.Reserved.Ports = map[uint16]int{}
		}
		port := uint16(r.uvarint(1<<16 - 1))
		n.Reserved.Ports[port] = int(r.varint())
	}
	placed := r.uvarint(uint64(len(r.rest)))
	if r.bad || placed > uint64(len(r.rest)) {
		return n, errDamaged
	}
	n.Placed, n.Parent = string(r.rest[:placed]), string(r.rest[placed:])
	return n, nil
}

type reader struct {
	rest []byte
	bad  bool
}

func (r *reader) uvarint(limit uint64) uint64 {
	v, n := binary.Uvarint(r.rest)
	if n <= 0 || v > limit {
		r.rest, r.bad = nil, true
		return 0
	}
	r.rest = r.rest[n:]
	return v
}

func (r *reader) varint() int64 {
	v, n := binary.Varint(r.rest)
	if n <= 0 {
		r.rest, r.bad = nil, true
		return 0
	}
	r.rest = r.rest[n:]
	return v
}

// Equal reports whether two notes state the same facts, apart from Recent.
func (n *Note) Equal(o *Note) bool {
	return n.Life == o.Life && n.Gone == o.Gone && n.Moved == o.Moved && n.Placed == o.Placed &&
		n.Reserved.Equal(o.Reserved) && n.Parent == o.Parent
}
