package replica

import (
	"slices"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/wire"
)

// tell sends statements in messages of a bounded size.
func (k *compaction) tell(to crdt.MachineID, said []crdt.Compacted) {
	m, size := wire.CompactedLogs{}, 0
	for _, st := range said {
		raw := st.Encode()
		if size += len(raw); size > wire.MaxPart && len(m.Statements) > 0 {
			k.c.turn.Send(to, m)
			m, size = wire.CompactedLogs{}, len(raw)
		}
		m.Statements = append(m.Statements, raw)
	}
	if len(m.Statements) > 0 {
		k.c.turn.Send(to, m)
	}
}

// attest sends a peer the statements that attest the stubs in the ranges that it is about to
// receive, once per link. If the message is lost, the peer asks.
func (k *compaction) attest(to crdt.MachineID, ranges []crdt.Range) {
	var said []crdt.Compacted
	for _, r := range ranges {
		r.From, r.To = max(r.From, 1), min(r.To, k.c.journal.log.Head(r.Actor).Seq)
		if r.From > r.To {
			continue
		}
		for _, s := range r.Segments() {
			l := k.segments[s]
			if l == nil || k.told[to][s] == l.covered.Len() || len(l.stubs.Within(r.From, r.To)) == 0 {
				continue
			}
			if k.told[to] == nil {
				k.told[to] = map[crdt.Segment]uint64{}
			}
			k.told[to][s] = l.covered.Len()
			said = append(said, l.said...)
		}
	}
	k.tell(to, said)
}

// unattested returns the segments of a batch with stubs that no statement attests: a relay may have
// removed the content. A batch that contradicts the log needs no statement.
func (k *compaction) unattested(b crdt.Batch) (of []crdt.Segment) {
	head := k.c.journal.log.Head(b.Actor).Seq
	for i, raw := range b.Changes {
		seq := b.First + uint64(i)
		if s := crdt.SegmentOf(b.Actor, seq); seq > head && crdt.IsStub(raw) && !k.c.Stated(b.Actor, seq) && !slices.Contains(of, s) {
			of = append(of, s)
		}
	}
	if len(of) > 0 && k.c.journal.log.Contradicts(b) {
		return nil
	}
	return of
}

// offer sends the standing of the segments in some buckets, and requests the peer's for others.
func (k *compaction) offer(to crdt.MachineID, buckets, want []byte) {
	heads := k.c.journal.log.Digest()
	inPages(k.segments, func(s crdt.Segment) crdt.ActorID { return s.Actor }, crdt.Segment.Compare, buckets, func(page []crdt.Segment, last bool) {
		m := wire.CompactedOffer{Heads: heads, Sets: make(map[crdt.Segment]wire.Standing, len(page))}
		for _, s := range page {
			l := k.segments[s]
			m.Sets[s] = wire.Standing{Stated: l.stated, InEffect: l.effective, Settled: len(l.pending.Minus(l.waiting)) == 0}
		}
		if last {
			m.Want = want
		}
		k.c.turn.Send(to, m)
	})
}

// receiveOffer requests statements that are missing here. If a settled peer with the same log and
// statements ignores other entries, nothing will ever supersede the pending ones here, and they are
// forced. If both peers have pending entries, both force them.
func (k *compaction) receiveOffer(from crdt.MachineID, m wire.CompactedOffer) {
	var missing []crdt.Segment
	for _, s := range sortedSegments(m.Sets) {
		l, theirs := k.segments[s], m.Sets[s]
		switch {
		case l == nil || l.stated != theirs.Stated:
			missing = append(missing, s)
		case theirs.Settled && l.effective != theirs.InEffect && m.Heads == k.c.journal.log.Digest() && len(l.pending) > 0 && !l.forced:
			l.forced, l.waiting = true, nil // the entries that supersede them may have arrived
			k.look(s)
		}
	}
	k.ask(from, missing)
	if len(m.Want) > 0 {
		k.offer(from, m.Want, nil)
	}
}

// ask requests the statements about some segments.
func (k *compaction) ask(from crdt.MachineID, segments []crdt.Segment) {
	if len(segments) > 0 {
		k.c.turn.Send(from, wire.CompactedPull{Segments: segments[:min(len(segments), wire.MaxPage)]})
	}
}

func (k *compaction) receivePull(from crdt.MachineID, m wire.CompactedPull) {
	slices.SortFunc(m.Segments, crdt.Segment.Compare)
	var said []crdt.Compacted
	for _, s := range slices.Compact(m.Segments) {
		if l := k.segments[s]; l != nil {
			said = append(said, l.said...)
		}
	}
	k.tell(from, said)
}

// agree clears forced, since a peer with the same log ignores the same entries. An offer from a
// third peer that differs sets it again.
func (k *compaction) agree() {
	for _, l := range k.segments {
		l.forced = false
	}
}
