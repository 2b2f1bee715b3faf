package sim

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/wire"
	"starling.dev/starling/sim/random"
)

// In this file machines misuse compaction, and the checker watches what is dropped.

// strip makes a machine forward another machine's entries without some of their content.
func (w *World) strip() {
	r := w.random.compact
	m, to := random.Pick(r, w.members()), random.Pick(r, w.members())
	if m == to || m.core == nil || to.core == nil {
		return
	}
	heads := to.core.Heads()
	for _, actor := range m.disk.Actors() {
		next := heads[actor].Seq + 1
		for _, raw := range m.disk.ReadRange(crdt.Range{Actor: actor, From: next, To: next}, 1) {
			b, err := crdt.DecodeBatch(raw)
			if err != nil || b.First != next || b.Stubs() || to.core.Covers(actor, next) {
				continue
			}
			b.Changes = slices.Clone(b.Changes)
			b.Changes[0] = crdt.StubOf(crdt.ChangeID(actor, b.Changes[0]))
			w.sometimes("content is kept back")
			w.after(0, func() {
				to.receive(m.id, wire.Push{Batches: [][]byte{b.Encode()}})
				to.later(turnTime*4, func() { w.check.unattested(to, b) })
			})
			return
		}
	}
}

// unattested checks that a machine has not accepted a stub for an entry that was never declared
// superseded.
func (c *checker) unattested(m *machine, b crdt.Batch) {
	if m.core.Heads()[b.Actor].Seq < b.First || m.core.Covers(b.Actor, b.First) {
		c.w.sometimes("content that was kept back is refused")
		return
	}
	for _, raw := range m.disk.ReadRange(crdt.Range{Actor: b.Actor, From: b.First, To: b.First}, 1) {
		if have, err := crdt.DecodeBatch(raw); err == nil && crdt.IsStub(have.Changes[b.First-have.First]) {
			c.w.fail(2, "%s took entry %d of actor %s without its content, which nobody gave up", m.name, b.First, b.Actor)
		}
	}
}

// withdraw makes a machine state that some of its latest entries are superseded although they are
// not. Other machines may not believe that at once, but must agree in the end.
func (w *World) withdraw() {
	r := w.random.compact
	m := random.Pick(r, w.members())
	if m.core == nil || m.disk.HighWater().Actor.IsZero() || w.ranks.mayBeDemoted(m) {
		return
	}
	high := m.disk.HighWater()
	to := random.Pick(r, w.members())
	var seqs crdt.Seqs
	for _, raw := range m.disk.ReadRange(crdt.Range{Actor: high.Actor, From: 1 + r.Uint64()%high.Head.Seq, To: high.Head.Seq}, 1) {
		b, err := crdt.DecodeBatch(raw)
		if err != nil {
			return
		}
		for i, change := range b.Changes {
			if ch, err := crdt.DecodeChange(change); err == nil && mayBeWithdrawn(ch) {
				seqs.Push(b.First + uint64(i))
			}
		}
	}
	birth, ok := m.core.Birth(high.Actor)
	if len(seqs) == 0 || !ok {
		return
	}
	w.sometimes("a machine declares valid entries compacted")
	w.say("%s declares its valid entries %v compacted", m.name, seqs)
	st := crdt.SignCompacted(crdt.Compacted{PublicKey: birth.PublicKey, Nonce: birth.Nonce, Seqs: seqs}, m.signer())
	w.after(r.About(w.weather.delay), func() { to.receive(m.id, wire.CompactedLogs{Statements: [][]byte{st.Encode()}}) })
}

// mayBeWithdrawn reports whether a change is a result other than a volume's claim. A claim is the log's only proof that the volume has
// data. A manager that withdraws it and then loses its disk has deleted the volume, and no invariant keeps a manager from that.
func mayBeWithdrawn(ch crdt.Change) bool {
	isClaim := func(op crdt.Op) bool {
		return op.Register != nil && len(api.Fields(op.Register.Outputs).Keys("status.claims")) > 0
	}
	return len(ch.Ops) > 0 && ch.Ops[0].Kind == crdt.OpResult && !slices.ContainsFunc(ch.Ops, isClaim)
}

// compacted checks the content that is being dropped from a disk. Content that people wrote is
// never dropped, and content that loops wrote only once it is superseded.
func (c *checker) compacted(m *machine, batches []crdt.Batch) {
	for _, b := range batches {
		for i, raw := range b.Changes {
			if !crdt.IsStub(raw) || c.hostile[b.Actor] {
				continue
			}
			c.w.sometimes("content is compacted")
			seq, s := b.First+uint64(i), c.changes[crdt.ID(raw[1:])]
			if !s.of.IsZero() {
				c.w.sometimes("a deletion is compacted")
				c.revived(m, s)
			}
			if s.creates && !c.deleted[crdt.ID(raw[1:])] && !c.w.ranks.stolen[c.w.byID[c.owners[b.Actor]]] {
				c.w.fail(2, "%s drops the creation of %s, which nobody has deleted", m.name, s.ref)
			}
			if len(s.author) > 0 && s.author[0] == 'u' || !m.core.Covers(b.Actor, seq) {
				c.w.fail(2, "%s drops entry %d of actor %s, which %s wrote about %s", m.name, seq, b.Actor, s.author, s.ref)
			}
		}
	}
}

// revived checks that a superseded deletion has not revived the incarnation that it ended. That is
// allowed only if the machine was told that the creation is superseded as well.
func (c *checker) revived(m *machine, s said) {
	if s.of.IsZero() || c.hostile[s.actor] || m.core == nil || !m.core.Covers(s.actor, s.seq) {
		return
	}
	created := c.changes[s.of]
	for _, o := range m.core.Incarnations(api.Key(s.ref)) {
		if o.ID() == s.of && !o.Deleted() && !m.core.Stated(created.actor, created.seq) {
			c.w.fail(2, "the deletion of %s, incarnation %v, counts for nothing at %s, and its creation does", s.ref, s.of, m.name)
		}
	}
}

// arrived counts stubs that came from others.
func (c *checker) arrived(batches []crdt.Batch) {
	for _, b := range batches {
		if b.Stubs() {
			c.w.sometimes("stubs are taken from another")
			if b.First == 1 {
				c.w.sometimes("a newcomer to a log gets stubs")
			}
		}
	}
}

// wrote checks that a disk still has the content of an acknowledged change, and not only its hash.
func (c *checker) wrote(m *machine, k *ack) {
	for _, raw := range m.disk.ReadRange(crdt.Range{Actor: k.actor, From: k.seq, To: k.seq}, 1) {
		b, err := crdt.DecodeBatch(raw)
		if err == nil && b.First <= k.seq && k.seq <= b.Last() && crdt.IsStub(b.Changes[k.seq-b.First]) {
			c.w.fail(2, "of the acknowledged change %v of %s the disk of %s holds no more than a stub", k.change, k.key, m.name)
		}
	}
}
