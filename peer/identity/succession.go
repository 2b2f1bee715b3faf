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
	record int // the record that states it, see [preferRecord]
	// signers are the managers that signed the set or one that follows from it.
	signers map[crdt.MachineID]bool
	// reset is true if a record without votes states it, and managerVoted if one with the vote of a manager does.
	reset, managerVoted bool
}

// chosen reports whether a majority of the previous voters signed the set. Members alone can't make a reset count as chosen.
func (n *succession) chosen() bool { return n.managerVoted || !n.reset }

// byManager reports whether a machine stated the set while it was a manager.
func (n *succession) byManager() bool { return n.managerVoted || n.reset }

// beatsResets reports whether the set was chosen, and does not rest on members alone.
func (n *succession) beatsResets() bool { return n.managerVoted || (n.chosen() && len(n.signers) > 0) }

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
		trueFirst(a.byManager(), b.byManager()), s.judge.before(a.record, b.record),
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
		if preferRecord(s, i, n.record) < 0 {
			n.record = i
		}
		note(s, n, i)
		s.chosen[n.id] = n.chosen()
	}
	slices.SortStableFunc(found, func(a, b *succession) int { return cmp.Compare(b.set.Epoch, a.set.Epoch) })
	return found
}

// preferRecord orders the records that state one set. Those of managers come first, since any key can copy the votes into a record with
// another past and stamp.
func preferRecord(s *Snapshot, a, b int) int {
	v := s.judge
	return cmp.Or(
		trueFirst(v.refuseIssuer(a, v.nodes[a]) == "", v.refuseIssuer(b, v.nodes[b]) == ""),
		trueFirst(byManager(v, a, v.nodes[a]), byManager(v, b, v.nodes[b])),
		trueFirst(signedAsManager(s, a), signedAsManager(s, b)), v.before(a, b),
	)
}

// note adds the support of the record at a position to the set that it states.
func note(s *Snapshot, n *succession, i int) {
	nd := s.judge.nodes[i]
	b := nd.rec.Body.(Voters)
	switch {
	case len(b.Votes) == 0:
		n.reset = true
	case signedAsManager(s, i):
		n.managerVoted = true
	}

	for _, m := range signersOf(nd, b) {
		_, removed := s.openCut(m)
		_, demoted := s.judge.demotions[m]
		if !demoted && !removed && admittedAsManager(s.judge, m, s.judge.limit) {
			n.signers[m] = true
		}
	}
}

// signedAsManager reports whether a machine signed the voter set at a position while it was a manager. A demoted key can still sign
// successors of the sets that it was in.
func signedAsManager(s *Snapshot, i int) bool {
	nd := s.judge.nodes[i]
	return !s.HasRanks() || slices.ContainsFunc(signersOf(nd, nd.rec.Body.(Voters)), func(m crdt.MachineID) bool {
		d, demoted := s.judge.demotions[m]
		return admittedAsManager(s.judge, m, s.judge.limit) && (!demoted || s.judge.nodes[d].past.has(i))
	})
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
