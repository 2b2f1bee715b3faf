package crdt

import (
	"crypto/sha256"
	"encoding/binary"
	"math/bits"
)

// sum is a hash of a set: the sum of its members' SHA-256 modulo 2^256 (Bellare and Micciancio, "A
// New Paradigm for Collision-Free Hashing", 1997). Adding or removing a member has a constant cost,
// in any order. The sum only shows whether two peers differ. What they then exchange is verified by itself.
type sum [4]uint64

func (s *sum) add(id ID) {
	var carry uint64
	for i := range s {
		s[i], carry = bits.Add64(s[i], word(id, i), carry)
	}
}

func (s *sum) remove(id ID) {
	var borrow uint64
	for i := range s {
		s[i], borrow = bits.Sub64(s[i], word(id, i), borrow)
	}
}

func word(id ID, i int) uint64 { return binary.LittleEndian.Uint64(id[8*i:]) }

// id returns the hash of the sum and the number of members.
func (s *sum) id(members int) ID {
	b := make([]byte, 0, 40)
	for _, w := range s {
		b = binary.LittleEndian.AppendUint64(b, w)
	}
	return sha256.Sum256(binary.LittleEndian.AppendUint64(b, uint64(members)))
}

// Buckets is the number of buckets in [Sums].
const Buckets = 64

// Sums are hashes of what is known of actors, one for each bucket of actors. Two peers compare
// them, and then exchange only the buckets that differ.
type Sums [Buckets]ID

// Bucket returns the bucket of an actor.
func Bucket(actor ActorID) byte { return actor[0] / (256 / Buckets) }

// Add adds a hash to the actor's bucket.
func (s *Sums) Add(actor ActorID, id ID) {
	of := s.sum(actor)
	of.add(id)
	s.put(actor, of)
}

// Remove removes a hash that was added.
func (s *Sums) Remove(actor ActorID, id ID) {
	of := s.sum(actor)
	of.remove(id)
	s.put(actor, of)
}

func (s *Sums) sum(actor ActorID) (of sum) {
	for i := range of {
		of[i] = word(s[Bucket(actor)], i)
	}
	return of
}

func (s *Sums) put(actor ActorID, of sum) {
	id := &s[Bucket(actor)]
	for i, w := range of {
		binary.LittleEndian.PutUint64(id[8*i:], w)
	}
}

// Digest returns the hash of all buckets, or zero if they are empty.
func (s Sums) Digest() ID {
	if s == (Sums{}) {
		return ID{}
	}
	var all [Buckets * len(ID{})]byte
	for i := range s {
		*(*ID)(all[i*len(ID{}):]) = s[i]
	}
	return sha256.Sum256(all[:])
}

// Differ returns the buckets in which s and o differ, in order.
func (s Sums) Differ(o *Sums) (buckets []byte) {
	for i := range s {
		if s[i] != o[i] {
			buckets = append(buckets, byte(i))
		}
	}
	return buckets
}
