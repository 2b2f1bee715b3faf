package identity

import (
	"cmp"
	"maps"
	"slices"

	"starling.dev/starling/crdt"
)

// succession is a valid voter set and its support.
type succession struct {
	id     crdt.ID
	set    VoterSet
	record int  // the first record that states it
	chosen bool // by a majority of the previous voters
	// signers are the managers that signed the set or one that follows from it.
	signers map[crdt.MachineID]bool
	// sound is true if a machine signed it as a manager. A demoted key can still sign successors of the sets that it was in.
	sound bool
}

// beatsResets reports whether the set was chosen, and does not rest on members alone.
func (n *succession) beatsResets() bool { return n.chosen && (n.sound || len(n.signers) > 0) }

// trueFirst orders true before false.
func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// findVoters follows the voter sets from the first to the last one. A set has several successors
// only after a reset, or if a majority of the voters was dishonest. A chosen successor then wins
// against a reset. Otherwise the one that more managers signed wins.
func (s *Snapshot) findVoters() {
	found := s.successions()
	after := map[crdt.ID][]*succession{}
	for _, n := range found {
		after[n.set.Previous] = append(after[n.set.Previous], n)
	}
	if len(after) < len(found) { // a set has several successors
		for _, n := range found {
			for _, next := range after[n.id] {
				maps.Copy(n.signers, next.signers)
			}
		}
	}
	for next := after[crdt.ID{}]; len(next) > 0; {
		best := slices.MinFunc(next, s.prefer)
		s.voters, s.votersRecord, next = best.set, best.record, after[best.id]
	}
}

// prefer orders the successors of one set, the winner first.
func (s *Snapshot) prefer(a, b *succession) int {
	return cmp.Or(
		trueFirst(a.beatsResets(), b.beatsResets()), cmp.Compare(len(b.signers), len(a.signers)),
		trueFirst(a.sound, b.sound), s.judge.before(a.record, b.record),
	)
}

// successions returns the valid voter sets, the latest epoch first.
func (s *Snapshot) successions() []*succession {
	var found []*succession
	byID := map[crdt.ID]*succession{}
	for _, i := range s.judge.voters {
		if s.judge.refuse(i) != "" {
			continue
		}
		nd := s.judge.nodes[i]
		b := nd.rec.Body.(Voters)
		n := byID[nd.voters]
		if n == nil {
			n = &succession{id: nd.voters, set: b.VoterSet, record: i, signers: map[crdt.MachineID]bool{}}
			byID[n.id] = n
			found = append(found, n)
		}
		if s.judge.before(i, n.record) < 0 {
			n.record = i
		}
		n.chosen = n.chosen || len(b.Votes) > 0
		s.chosen[n.id] = n.chosen
		for _, m := range signersOf(nd, b) {
			_, removed := s.openCut(m)
			d, demoted := s.judge.demotions[m]
			wasManager := admittedAsManager(s.judge, m, s.judge.limit)
			if wasManager && !demoted && !removed {
				n.signers[m] = true
			}
			n.sound = n.sound || !s.HasRanks() || (wasManager && (!demoted || s.judge.nodes[d].past.has(i)))
		}
	}
	slices.SortStableFunc(found, func(a, b *succession) int { return cmp.Compare(b.set.Epoch, a.set.Epoch) })
	return found
}

func signersOf(nd *node, b Voters) []crdt.MachineID {
	if len(b.Votes) == 0 {
		return []crdt.MachineID{nd.issuer}
	}
	var ids []crdt.MachineID
	for _, v := range b.Votes {
		ids = append(ids, v.Machine)
	}
	return ids
}
