package identity

import (
	"slices"

	"starling.dev/starling/crdt"
)

// Revocations returns the latest records by which managers were removed or demoted, newest first. A log that has these has all such
// records, since the others are in their past.
func Revocations(l *Log) (ids []crdt.ID) {
	s := l.Snapshot()
	var positions []int
	for m, at := range s.judge.demotions {
		if admittedAsManager(s.judge, m, s.judge.limit) { // a demoted key can make up any number of others
			positions = append(positions, at)
		}
	}
	for _, m := range s.machines {
		if at, known := l.index[m.Removal]; known && m.Removed && !m.Member {
			positions = append(positions, at)
		}
	}
	slices.Sort(positions)

	var covered past
	for _, at := range slices.Backward(positions) {
		if !covered.has(at) {
			ids = append(ids, l.nodes[at].rec.id)
			covered = union([]past{covered, l.nodes[at].past}, []int{at})
		}
	}
	return ids
}
