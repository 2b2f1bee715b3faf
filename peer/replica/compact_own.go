package replica

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/wire"
)

// Retention limits what is kept of the entries that this machine's loops wrote. People's changes
// and current results are always kept.
type Retention struct {
	// Budget is the size in bytes that the machine's own log may reach before superseded results
	// are compacted. Optional: 16 MiB.
	Budget int64
	// Keep is the minimum age of a result that is compacted. Optional: an hour.
	Keep time.Duration
	// Every is the minimum interval between passes over the log. Optional: 10 minutes.
	Every time.Duration
	// Hold is how long an object that a loop made stays known after it was deleted and undone.
	// Optional: a day.
	Hold time.Duration
}

func (r Retention) withDefaults() Retention {
	return Retention{
		Budget: cmp.Or(r.Budget, 16<<20), Keep: cmp.Or(r.Keep, time.Hour), Every: cmp.Or(r.Every, 10*time.Minute),
		Hold: cmp.Or(r.Hold, 24*time.Hour),
	}
}

// ownLogs describes the logs of this machine's actors, as of the last pass.
type ownLogs struct {
	next time.Time // when to continue the pass, or to begin the next one
	// bytes is their size at the last pass plus later writes. It is valid once counted is set.
	bytes   int64
	counted bool
	pass    *pass
	// vain is the digest at which a pass found nothing to compact, now or later. Another pass would
	// find nothing either until the digest changes. Nil if there is no such pass.
	vain *wire.Digest
	// considered holds the collectable incarnations that have already caused a pass.
	considered map[crdt.ID]bool
}

// pass is one pass over the machine's own logs.
type pass struct {
	actors []crdt.ActorID // still to be read, the first one starting at from
	from   uint64
	bytes  int64
	found  map[crdt.Segment]crdt.Seqs // superseded entries
	saves  int64
	begun  wire.Digest // digest at the beginning
	open   bool        // some entries were too young, or unreadable
	// of maps collected incarnations to the segments of their creations. ended holds all entries to
	// cover for collection, and founded the segments of the creations that they presume.
	of      map[crdt.ID]crdt.Segment
	ended   map[crdt.Segment]crdt.Seqs
	founded map[crdt.Segment]map[crdt.Segment]bool
}

// wrote adds a new batch to the size of the logs.
func (o *ownLogs) wrote(b crdt.Batch) {
	for _, c := range b.Changes {
		o.bytes += int64(len(c))
	}
	o.bytes += 128 // the rest of the batch
}

// ownPass continues the pass, or begins one if the logs are too large or objects can be collected.
func (k *compaction) ownPass() {
	o, limits := &k.own, k.c.cfg.Retention
	if o.next.IsZero() {
		o.next = k.c.turn.Now.Add(limits.Every)
	}
	if k.c.turn.Now.Before(o.next) {
		return
	}
	if o.pass == nil {
		now, due := k.c.Digest(), k.due(limits.Hold)
		vain := o.counted && o.bytes <= limits.Budget || o.vain != nil && *o.vain == now
		if (vain && !due) || !k.c.SyncedWithManager() { // an old disk may not know of this machine's demotion
			o.next = k.c.turn.Now.Add(limits.Every)
			return
		}
		o.pass = &pass{
			from: 1, found: map[crdt.Segment]crdt.Seqs{}, ended: map[crdt.Segment]crdt.Seqs{},
			of: maps.Clone(k.collected), founded: map[crdt.Segment]map[crdt.Segment]bool{}, begun: now,
		}
		o.pass.actors = slices.DeleteFunc(sortedActors(k.c.journal.logsOf(k.c.turn.Self.ID)), k.c.former.isOwn)
	}
	k.readOwn(o.pass, limits)
	o.next = k.c.turn.Now.Add(sweepEvery)
	if len(o.pass.actors) > 0 {
		return
	}
	o.next, o.bytes, o.counted = k.c.turn.Now.Add(limits.Every), o.pass.bytes, true
	if o.vain = nil; len(o.pass.found) == 0 && !o.pass.open {
		o.vain = &o.pass.begun
	}
	if o.bytes <= limits.Budget {
		o.pass.found = nil
	}
	k.state(o.pass)
	k.endPass(o.pass)
	o.bytes -= o.pass.saves
	o.pass = nil
}

// readOwn reads the next entries of a pass.
func (k *compaction) readOwn(p *pass, limits Retention) {
	if len(p.actors) == 0 {
		return
	}
	actor := p.actors[0]
	head := k.c.journal.log.Head(actor).Seq
	raws, err := k.c.cfg.Stored(crdt.Range{Actor: actor, From: p.from, To: head}, sweepBytes)
	for _, raw := range raws {
		b, e := crdt.DecodeBatch(raw)
		if e != nil || b.Actor != actor || b.Last() < p.from {
			break
		}
		p.bytes += int64(len(raw))
		k.note(p, b, limits)
		p.from = b.Last() + 1
	}
	if err != nil || len(raws) == 0 || p.from > head { // damage is detected elsewhere
		p.open = p.open || err != nil || p.from <= head
		p.actors, p.from = p.actors[1:], 1
	}
}

// note finds the entries of a batch that may be covered: superseded results, creations of ended
// incarnations, and what loops wrote about collected ones.
func (k *compaction) note(p *pass, b crdt.Batch, limits Retention) {
	head := k.c.journal.log.Head(b.Actor).Seq
	keep := k.c.turn.Now.Add(-limits.Keep).UnixMilli()
	for i, raw := range b.Changes {
		seq := b.First + uint64(i)
		s := crdt.SegmentOf(b.Actor, seq)
		if k.c.Stated(b.Actor, seq) || seq > head || crdt.IsStub(raw) {
			continue
		}
		ch, err := crdt.DecodeChange(raw)
		ch.At.Actor = b.Actor
		one := wire.Change{Change: ch, ID: crdt.ChangeID(b.Actor, raw), Readable: err == nil}
		creation, collected := p.of[ch.Incarnation]
		switch {
		case err == nil && (collected && isLoop(ch.Author) || k.ends(one, limits.Hold)):
			pushTo(p.ended, s, seq)
			if collected && creation != s {
				p.rests(s, creation)
			}
		case err == nil && crdt.Millis(k.written(ch.HLC)) > keep:
			p.open = true
			continue
		case k.superseded(one):
			pushTo(p.found, s, seq)
		default:
			continue
		}
		p.saves += int64(len(raw))
	}
}

// written returns the clock reading from which an entry's age counts. An entry from the future is as
// old as this core: either its writer's clock was ahead, or this one is behind.
func (k *compaction) written(stamp uint64) uint64 {
	if stamp > identity.ClockAt(k.c.turn.Now.Add(crdt.MaxDrift)) {
		return identity.ClockAt(k.begun)
	}
	return stamp
}

// rests records that the covered entries of s presume a creation in another segment.
func (p *pass) rests(s, creation crdt.Segment) {
	if p.founded[s] == nil {
		p.founded[s] = map[crdt.Segment]bool{}
	}
	p.founded[s][creation] = true
}

func pushTo(sets map[crdt.Segment]crdt.Seqs, s crdt.Segment, seq uint64) {
	set := sets[s]
	set.Push(seq)
	sets[s] = set
}

// state signs statements about what a pass found. The other peers learn of them by anti-entropy.
func (k *compaction) state(p *pass) {
	segments := map[crdt.Segment]bool{}
	for _, sets := range []map[crdt.Segment]crdt.Seqs{p.found, p.ended} {
		for s := range sets {
			segments[s] = true
		}
	}
	for _, s := range sortedSegments(segments) {
		birth, ok := k.c.journal.log.Birth(s.Actor)
		if !ok || k.c.former.isOwn(s.Actor) {
			continue
		}
		seqs := p.found[s].Union(p.ended[s])
		if l := k.segments[s]; l != nil {
			seqs = seqs.Union(l.covered)
		}
		k.learn(crdt.SignCompacted(crdt.Compacted{PublicKey: birth.PublicKey, Nonce: birth.Nonce, Seqs: seqs, Presumes: k.presumes(p, s)}, k.c.cfg.Sign))
	}
}
