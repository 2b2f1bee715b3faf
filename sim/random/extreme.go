package random

import (
	"maps"
	"slices"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/quorum"
)

// Most returns a number near the largest one with this many bits. For 64 bits it may overflow to 0.
func Most(s Source, bits int) uint64 { return 1<<(bits-s.IntN(4)) - uint64(s.IntN(2)) }

// Heads exaggerates the sequence number of one head.
func Heads(s Source, honest crdt.Heads) crdt.Heads {
	heads := maps.Clone(honest)
	if len(heads) == 0 {
		return heads
	}
	actor := Pick(s, slices.SortedFunc(maps.Keys(heads), crdt.ActorID.Compare))
	heads[actor] = crdt.Head{Seq: Most(s, 64), Hash: heads[actor].Hash}
	return heads
}

// Ranges exaggerates the ends of ranges, and sometimes their starts.
func Ranges(s Source, honest []crdt.Range) []crdt.Range {
	ranges := slices.Clone(honest)
	for i := range ranges {
		if ranges[i].To = Most(s, 64); s.Chance(0.3) {
			ranges[i].From = Most(s, 64)
		}
	}
	return ranges
}

// Ballot exaggerates the counter or the epoch of a ballot.
func Ballot(s Source, b quorum.Ballot) quorum.Ballot {
	if s.Chance(0.5) {
		b.Counter = Most(s, 64)
	} else {
		b.Epoch = Most(s, 64)
	}
	return b
}
