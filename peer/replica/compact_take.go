package replica

import (
	"slices"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/wire"
)

// A statement may presume others. This file decides which of the received ones are learned, and which wait. Peers send again those
// that are dropped at a limit.
const (
	// maxHeld bounds the statements that wait for those that they presume, and maxHeldOfMember those that one member has signed.
	maxHeld, maxHeldOfMember = 1024, 64
	// maxFromMember bounds the new statements in a member's message. It can make up any number of them.
	maxFromMember = 256
	// maxOfSegment bounds those about one segment, both in a member's message and among the held ones that a member has signed. Each
	// that proves unfounded costs a pass over the others. An honest machine's statement includes its earlier ones.
	maxOfSegment = 2
)

// receiveLogs handles statements whose signatures were verified.
func (k *compaction) receiveLogs(from crdt.MachineID, m wire.CompactedLogs) {
	isMember, held := k.c.turn.Trust.Untrusted(from), bySegment(k.held)
	var said []crdt.Compacted
	about := map[crdt.Segment]int{}
	for _, raw := range m.Statements {
		if isMember && len(said) == maxFromMember {
			break
		}
		st, err := crdt.DecodeCompacted(raw)
		if err != nil || !k.c.former.credibleStatement(from, st) {
			continue
		}
		if s := st.Segment(); !isMember || (about[s] < maxOfSegment && isNews(k, st, held)) {
			said = append(said, st)
			about[s]++
		}
	}
	k.take(said)
}

// statements are those about each segment.
type statements map[crdt.Segment][]crdt.Compacted

func bySegment(list []crdt.Compacted) statements {
	all := statements{}
	for _, st := range list {
		s := st.Segment()
		all[s] = append(all[s], st)
	}
	return all
}

// include reports whether one of the statements covers all that st does.
func (all statements) include(st crdt.Compacted) bool {
	return slices.ContainsFunc(all[st.Segment()], func(o crdt.Compacted) bool { return len(st.Seqs.Minus(o.Seqs)) == 0 })
}

// isNews reports whether a statement covers more than the known ones do, and is not held already.
func isNews(k *compaction, st crdt.Compacted, held statements) bool {
	return len(st.Seqs.Minus(coveredIn(k, st.Segment()))) > 0 && !held.include(st)
}

func coveredIn(k *compaction, s crdt.Segment) crdt.Seqs {
	if l := k.segments[s]; l != nil {
		return l.covered
	}
	return nil
}

// take learns the statements whose presumed entries are covered, by known statements or by those
// that came along. It holds the rest.
func (k *compaction) take(said []crdt.Compacted) {
	all := slices.Concat(k.held, said)
	unfounded := k.unfounded(all)
	for i, st := range all {
		if !unfounded[i] {
			k.learn(st)
		}
	}

	k.held = nil
	held, signed := statements{}, map[crdt.MachineID]int{}
	for i, st := range all {
		if !unfounded[i] || len(k.held) == maxHeld || held.include(st) {
			continue
		}
		signer, s := crdt.MachineIDOf(st.PublicKey), st.Segment()
		if k.c.turn.Trust.Untrusted(signer) && (signed[signer] == maxHeldOfMember || len(held[s]) == maxOfSegment) {
			continue
		}
		k.held, held[s] = append(k.held, st), append(held[s], st)
		signed[signer]++
	}
}

// unfounded reports for each statement whether it presumes more than the known statements and the founded ones of the list cover.
func (k *compaction) unfounded(list []crdt.Compacted) []bool {
	type need struct {
		statement int
		count     uint64
	}
	needs, about := map[crdt.Segment][]need{}, map[crdt.Segment][]int{}
	segments := make([]crdt.Segment, len(list))
	var doubted []crdt.Segment // those whose needs must be checked; the order has no effect
	isDoubted := map[crdt.Segment]bool{}
	doubt := func(s crdt.Segment) {
		if !isDoubted[s] {
			doubted, isDoubted[s] = append(doubted, s), true
		}
	}
	for i, st := range list {
		segments[i] = st.Segment()
		about[segments[i]] = append(about[segments[i]], i)
		for _, p := range st.Presumes {
			needs[p.Segment] = append(needs[p.Segment], need{i, p.Count})
			doubt(p.Segment)
		}
	}

	unfounded := make([]bool, len(list))
	for len(doubted) > 0 {
		s := doubted[0]
		doubted, isDoubted[s] = doubted[1:], false
		covered := coveredIn(k, s)
		for _, i := range about[s] {
			if !unfounded[i] {
				covered = covered.Union(list[i].Seqs)
			}
		}

		count := covered.Len()
		for _, n := range needs[s] {
			if n.count > count && !unfounded[n.statement] {
				unfounded[n.statement] = true
				doubt(segments[n.statement])
			}
		}
	}
	return unfounded
}
