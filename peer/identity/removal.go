package identity

import (
	"slices"

	"starling.dev/starling/crdt"
)

// maxRemovalProof bounds the result of RemovalProof, in bytes.
const maxRemovalProof = 2 << 20

// RemovalProof returns the records that prove to a machine that it was removed: the removal and the
// records that it builds on, parents before children. It returns nil if the machine was not
// removed. If the past exceeds two megabytes, only the newest records are returned. The machine has
// the others, unless it was away for very long.
func (l *Log) RemovalProof(id crdt.MachineID) [][]byte {
	m, ok := l.Snapshot().ByID(id)
	if !ok || !m.Removed {
		return nil
	}
	removal := l.index[m.Removal]
	out, size := [][]byte{l.nodes[removal].rec.raw}, 0
	for i := removal - 1; i >= 0; i-- {
		if !l.nodes[removal].past.has(i) {
			continue
		}
		raw := l.nodes[i].rec.raw
		if size += len(raw); size > maxRemovalProof {
			break
		}
		out = append(out, raw)
	}
	slices.Reverse(out)
	return out
}

// Removals returns the number of records that remove machines, valid or not. It never shrinks as
// the log grows.
func (s *Snapshot) Removals() (n uint64) {
	for _, nd := range s.judge.nodes {
		if _, ok := removal(nd.rec.Body); ok {
			n++
		}
	}
	return n
}
