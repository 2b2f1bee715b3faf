package store

import (
	"encoding/binary"
	"fmt"
	"strings"

	"starling.dev/starling/crdt"
)

// The first byte of a database key is its type. The record under a base key may be split
// into parts. Then the number of the part (2 bytes) ends the key.
//
//	b actor(16) first(8) part   a batch
//	l key 0 part                the value of a local key
//	m                           the record of the last commit
//	u part(4)                   an undo record of an unfinished commit
//
// Numbers are big endian, so that keys sort by (actor, first) or by local key.
const (
	prefixBatch = 'b'
	prefixLocal = 'l'
	prefixMeta  = 'm'
	prefixUndo  = 'u'
)

const (
	actorLen     = len(crdt.ActorID{})
	batchKeyLen  = 1 + actorLen + 8
	partLen      = 2
	maxLocalName = 1024
)

func batchKey(actor crdt.ActorID, first uint64) []byte {
	k := make([]byte, 0, batchKeyLen+partLen)
	k = append(k, prefixBatch)
	k = append(k, actor[:]...)
	return binary.BigEndian.AppendUint64(k, first)
}

func parseBatchKey(base []byte) (actor crdt.ActorID, first uint64, ok bool) {
	if len(base) != batchKeyLen {
		return actor, 0, false
	}
	copy(actor[:], base[1:])
	return actor, binary.BigEndian.Uint64(base[1+actorLen:]), true
}

func localKey(name string) []byte {
	k := make([]byte, 0, len(name)+2+partLen)
	k = append(k, prefixLocal)
	k = append(k, name...)
	return append(k, 0)
}

func parseLocalKey(base []byte) string { return string(base[1 : len(base)-1]) }

// checkLocalName rejects names that would break the order of keys.
func checkLocalName(name string) error {
	if name == "" || len(name) > maxLocalName || strings.IndexByte(name, 0) >= 0 {
		return fmt.Errorf("%w: local key %q must have 1 to %d bytes, none of them zero",
			ErrInvalid, name, maxLocalName)
	}
	return nil
}

func metaKey() []byte { return []byte{prefixMeta} }

func undoKey(part int) []byte {
	return binary.BigEndian.AppendUint32([]byte{prefixUndo}, uint32(part))
}
