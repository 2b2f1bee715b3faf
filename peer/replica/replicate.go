package replica

import (
	"slices"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
)

// syncEvery is the interval of anti-entropy with one random peer.
const syncEvery = time.Second

// pullPatience is the timeout for the next part of an answer to a Pull. It is long because dead
// links are noticed elsewhere, and a repeated request makes a slow peer slower.
const pullPatience = 5 * time.Second

// maxRanges bounds the ranges of one Pull or answer.
const maxRanges = 1024

// replicator spreads entries in two independent ways: through the push tree (tree.go) at once, and
// by comparing heads each second. Both only pass batches to the journal.
type replicator struct {
	c        *Replica
	nextSync time.Time
	// acked maps machines to the last own entry that they have on disk.
	acked map[crdt.MachineID]uint64
	// synced holds the members that had nothing that was missing here, at any time since the start.
	synced map[crdt.MachineID]bool

	trees     *forest
	announcer announcer
	outbox    outbox
	missing   map[crdt.ActorID]*missing
	// lacking holds the machines that listed something missing here in the current comparison.
	lacking map[crdt.MachineID]bool
	pulls   map[crdt.ActorID]pull
	// asking holds each machine's unanswered Pull. Invariant: at most one per machine, since
	// several answers would each request the same further entries.
	asking map[crdt.MachineID]asking
}

// asking is a Pull that was sent: the deadline for its answer, and the number of missing entries at that time.
type asking struct {
	due     time.Time
	missing uint64
}

// pull is the last entry wanted of an actor's log, and the machine to request it from.
type pull struct {
	to uint64
	of crdt.MachineID
}

func newReplicator(c *Replica) *replicator {
	return &replicator{
		c: c, acked: map[crdt.MachineID]uint64{}, synced: map[crdt.MachineID]bool{}, trees: newForest(), missing: map[crdt.ActorID]*missing{},
		lacking: map[crdt.MachineID]bool{}, pulls: map[crdt.ActorID]pull{}, asking: map[crdt.MachineID]asking{},
	}
}

// receivePush accepts batches and passes fresh ones on. It acknowledges the sender's own entries
// once they are durable. It calls changed after each change that has an effect, with its object.
func (r *replicator) receivePush(from crdt.MachineID, m wire.Push, changed func(crdt.Ref)) {
	var origin crdt.Heads  // heads of the sender's own actors, to be acknowledged
	behind := crdt.Heads{} // heads of logs with a gap here
	var relayed bundle
	if a, asked := r.asking[from]; asked && !m.Fresh {
		a.due = r.c.turn.Now.Add(pullPatience) // a long answer is still arriving
		r.asking[from] = a
	}
	for _, in := range r.c.former.credible(from, m.Entries()) {
		b := in.Batch
		if of := r.c.compaction.unattested(b); len(of) > 0 { // sent again once a peer attests why content is missing
			r.c.compaction.ask(from, of)
			continue
		}
		a, fresh := r.c.journal.accept(&in, changed)
		gap := a.Verdict == crdt.Gap || a.Verdict == crdt.Unknown
		if gap && m.Fresh {
			behind[b.Actor] = b.Head()
		}
		if a.Head.Seq > 0 && r.c.journal.machine(b.Actor) == from {
			if origin == nil {
				origin = crdt.Heads{}
			}
			origin[b.Actor] = a.Head
		}
		if m.Fresh {
			if fresh && b.First == 1 {
				r.trees.plant(b.Actor, r.c.turn.Now)
			}
			if b.Actor != relayed.actor {
				r.spread(from, relayed)
				relayed = bundle{}
			}
			if fresh {
				relayed.add(b.Actor, a.Head, in.Raw)
				if g := r.missing[b.Actor]; g != nil && g.seq >= a.Head.Seq {
					relayed.announcedBy = g.from
				}
			}
			overtaken := r.trees.overtaken(b)
			r.arrived(from, b.Actor, fresh || gap || overtaken)
		} else if fresh {
			r.notePulled(from, b.Actor, a.Head.Seq)
		}
	}
	r.spread(from, relayed)
	if len(origin) > 0 {
		r.c.turn.Send(from, wire.Ack{Heads: origin})
	}
	if len(behind) > 0 {
		r.pull(from, behind)
	}
	if m.Last && !m.Fresh {
		r.answered(from)
	}
}

// joined handles a member that became reachable.
func (r *replicator) joined(p crdt.MachineID) {
	r.trees.joined(p)
	r.greet(p)
}

// greet starts an anti-entropy exchange.
func (r *replicator) greet(to crdt.MachineID) {
	r.flushOutbox()
	r.c.turn.Send(to, r.c.Digest())
}

// gone forgets the state of a link.
func (r *replicator) gone(p crdt.MachineID) {
	r.trees.left(p, r.c.turn.Now)
	r.announcer.forget(p)
	delete(r.lacking, p)
	delete(r.asking, p)
	delete(r.c.compaction.told, p)
	r.c.former.forget(p)
	for actor, pl := range r.pulls {
		if pl.of == p {
			delete(r.pulls, actor)
		}
	}
}

// periodic starts an exchange with a random peer about once a second.
func (r *replicator) periodic() {
	r.graft()
	if !r.c.turn.Now.Before(r.outbox.due) {
		r.flushOutbox()
	}
	if r.c.turn.Now.Before(r.nextSync) {
		return
	}
	jitter := time.Duration(r.c.turn.Random.Uint64()%200) * time.Millisecond
	r.nextSync = r.c.turn.Now.Add(syncEvery - 100*time.Millisecond + jitter)
	if to, ok := partner(r.c.turn); ok {
		r.greet(to)
	}
}

// partner returns the machine for the next exchange of anti-entropy. That is a random connected one. If all of those are members,
// it is a manager half of the time, since members may withhold entries.
func partner(t *turn.Turn) (crdt.MachineID, bool) {
	ids := t.Members.Connected()
	if t.Trust.Known.HasRanks() && !slices.ContainsFunc(ids, t.Trust.Known.IsManager) && t.Random.Uint64()%2 == 0 {
		ids = nil
		for _, m := range t.Trust.Managers {
			if m.ID != t.Self.ID && t.Members.Alive(m.ID) {
				ids = append(ids, m.ID)
			}
		}
		if len(ids) == 0 {
			ids = t.Members.Connected()
		}
	}

	if len(ids) == 0 {
		return crdt.MachineID{}, false
	}
	return ids[t.Random.Uint64()%uint64(len(ids))], true
}

func (r *replicator) nextWake() time.Time {
	return turn.Earliest(r.nextSync, r.graftWake(), r.announcer.nextWake(), r.outbox.due)
}

func (r *replicator) receiveDigest(from crdt.MachineID, m wire.Digest) {
	r.flushOutbox()
	if m.Auth != r.c.turn.Trust.Root {
		r.c.turn.Send(from, wire.AuthOffer{Known: r.c.turn.Trust.Offer(), Reply: true})
	}
	own := r.c.Digest()
	differ := wire.Sums{}
	if m.Heads != own.Heads {
		differ.Heads = new(r.c.journal.log.Sums())
	}
	if m.Compacted != own.Compacted {
		differ.Compacted = new(r.c.compaction.sums)
	}
	if differ != (wire.Sums{}) {
		r.c.turn.Send(from, differ)
	}
	if m.Heads == own.Heads {
		if m.Compacted == own.Compacted {
			r.c.compaction.agree()
		}
		r.synced[from] = true
		r.holdsOwn(from)
	}
}

// holdsOwn records that a machine has this peer's own log in full.
func (r *replicator) holdsOwn(m crdt.MachineID) {
	if own := r.c.journal.actor; !own.IsZero() {
		r.noteAcked(m, crdt.Heads{own: r.c.journal.log.Head(own)})
	}
}

// differ continues a comparison of heads.
func (r *replicator) differ(from crdt.MachineID, theirs *crdt.Sums) {
	own := r.c.journal.log.Sums()
	buckets := own.Differ(theirs)
	if !slices.Contains(buckets, crdt.Bucket(r.c.journal.actor)) {
		r.holdsOwn(from)
	}
	if len(buckets) == 0 {
		r.synced[from] = true
		return
	}
	r.list(from, buckets, buckets)
}

// list sends the heads in some buckets, and requests the peer's heads in others.
func (r *replicator) list(to crdt.MachineID, buckets, want []byte) {
	r.flushOutbox()
	heads := r.c.journal.log.Heads()
	inPages(heads, func(a crdt.ActorID) crdt.ActorID { return a }, crdt.ActorID.Compare, buckets, func(page []crdt.ActorID, last bool) {
		m := wire.Vector{Heads: make(crdt.Heads, len(page)), Last: last}
		for _, actor := range page {
			m.Heads[actor] = heads[actor]
		}
		if last {
			m.Want = want
		}
		r.c.turn.Send(to, m)
	})
}

// receiveVector pulls the entries that are missing here, and sends the heads that the peer wants.
func (r *replicator) receiveVector(from crdt.MachineID, m wire.Vector) {
	r.noteAcked(from, m.Heads)
	if len(m.Want) > 0 {
		r.list(from, m.Want, nil)
	}
	r.prove(from, m.Heads)
	r.confront(from, m.Heads)
	if r.pull(from, m.Heads) > 0 {
		r.lacking[from] = true
	}
	if m.Last {
		if !r.lacking[from] {
			r.synced[from] = true
		}
		delete(r.lacking, from)
	}
}

func (r *replicator) receiveAck(from crdt.MachineID, m wire.Ack) { r.noteAcked(from, m.Heads) }

// noteAcked records which own entries a machine has. It ignores a head beyond the end of the own
// log, which would also acknowledge entries that are written later.
func (r *replicator) noteAcked(from crdt.MachineID, heads crdt.Heads) {
	own := r.c.journal.actor
	if h, ok := heads[own]; ok && !own.IsZero() && h.Seq > r.acked[from] && h.Seq <= r.c.journal.log.Head(own).Seq {
		r.acked[from] = h.Seq
	}
}

// holder returns another machine that has the own entry seq on its disk. A member may lie about that, so it counts only
// while no manager is connected.
func (r *replicator) holder(seq uint64) (crdt.MachineID, bool) {
	t := r.c.turn
	counts := func(id crdt.MachineID) bool {
		return !t.Trust.Untrusted(id) || !slices.ContainsFunc(t.Members.Connected(), t.Trust.Known.IsManager)
	}

	var found crdt.MachineID
	ok := false
	for id := range r.acked {
		if r.acked[id] >= seq && counts(id) && (!ok || id.Compare(found) < 0) {
			found, ok = id, true
		}
	}
	return found, ok
}

func boolInt(b bool) int {
	if b {
		return 1
	}
	return 0
}
