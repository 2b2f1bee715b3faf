package replica

import (
	"maps"
	"slices"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
)

// The push trees follow Leitão, Pereira and Rodrigues, "Epidemic Broadcast Trees" (Plumtree, 2007). Peers
// send fresh entries at once over eager links, and announce them over lazy ones. A link that delivers a
// duplicate becomes lazy. A link that announced an entry which did not arrive otherwise becomes eager.
//
// Each actor has its own tree, which takes the shortest paths from that actor. A single common tree
// would be twice as deep for nearly all actors.
//
// The wait for an announced entry is the mean and one deviation of what entries took. With 10 to 80 ms per
// link, a fixed 15 ms gives 4.0 copies per peer, two deviations give 1.2 copies and a 99th percentile of 405 to
// 440 ms, and one deviation 1.5 copies and 290 to 335 ms (go test ./peer/replica -run xxx -bench Spread).

// treeLife is the time after which an unused tree expires. The links change meanwhile, so the
// common tree is better then.
const treeLife = 10 * time.Minute

// graftLeast is the minimum time that an announced entry has to arrive by itself.
const graftLeast = 15 * time.Millisecond

// lag estimates the time from the announcement of an entry to its arrival, smoothed like round
// trips in TCP (RFC 6298, section 2).
type lag struct{ mean, deviation time.Duration }

func (l *lag) observe(d time.Duration) {
	l.deviation += (max(d-l.mean, l.mean-d) - l.deviation) / 4
	l.mean += (d - l.mean) / 8
}

// patience returns how long to wait before requesting an announced entry.
func (l *lag) patience() time.Duration { return max(graftLeast, l.mean+l.deviation) }

// missing is an announced entry that has not arrived.
type missing struct {
	seq  uint64
	seen time.Time // time of the first announcement
	due  time.Time
	from []crdt.MachineID // machines that announced it, in order
}

// tree describes how an actor's entries travel, as seen from here.
type tree struct {
	// lazy holds the links over which entries are only announced.
	lazy map[crdt.MachineID]bool
	lag  lag
	used time.Time
	// pulled is the last entry that anti-entropy has brought, and that no link has pushed yet; or 0.
	pulled uint64
}

// forest holds the trees of recently active actors. An actor's first entry goes over all links, and
// the fastest ones remain as its tree. The common tree learns from all trees, and is the initial
// tree of actors that become known later.
type forest struct {
	common tree
	own    map[crdt.ActorID]*tree
	// punctual counts the batches that have arrived since the last late one.
	punctual int
}

// calmAfter is the number of punctual batches that end a time of late ones. The lag can't tell that: most punctual batches come before
// their announcements, and so leave it as it was.
const calmAfter = 16

// isLate reports whether entries currently come well after their announcements.
func (f *forest) isLate() bool { return f.common.lag.patience() > graftLeast && f.punctual < calmAfter }

// observe records how long after its announcement an actor's batch has arrived.
func (f *forest) observe(actor crdt.ActorID, now time.Time, delay time.Duration) {
	f.of(actor, now).lag.observe(delay)
	f.common.lag.observe(delay)
	if delay > graftLeast {
		f.punctual = 0
	}
}

func newForest() *forest {
	return &forest{common: tree{lazy: map[crdt.MachineID]bool{}}, own: map[crdt.ActorID]*tree{}}
}

// of returns an actor's tree and marks it as used.
func (f *forest) of(actor crdt.ActorID, now time.Time) *tree {
	t := f.own[actor]
	if t == nil || now.Sub(t.used) > treeLife {
		t = &tree{lazy: maps.Clone(f.common.lazy), lag: f.common.lag}
		f.own[actor] = t
	}
	t.used = now
	return t
}

// plant begins the tree of an actor whose first entry has arrived.
func (f *forest) plant(actor crdt.ActorID, now time.Time) {
	f.own[actor] = &tree{lazy: map[crdt.MachineID]bool{}, lag: f.common.lag, used: now}
}

// joined adds a link. It is eager in the common tree only: known actors already have working paths.
func (f *forest) joined(p crdt.MachineID) {
	for _, t := range f.own {
		t.lazy[p] = true
	}
}

// left removes a link, and expired trees.
func (f *forest) left(p crdt.MachineID, now time.Time) {
	delete(f.common.lazy, p)
	for actor, t := range f.own {
		delete(t.lazy, p)
		if now.Sub(t.used) > treeLife {
			delete(f.own, actor)
		}
	}
}

// setLazy makes a link lazy for an actor. It ignores unknown actors, which a peer could make up.
func (r *replicator) setLazy(actor crdt.ActorID, p crdt.MachineID) {
	if r.c.journal.log.Head(actor).Seq > 0 {
		r.trees.of(actor, r.c.turn.Now).lazy[p] = true
		r.trees.common.lazy[p] = true
	}
}

func (r *replicator) setEager(actor crdt.ActorID, p crdt.MachineID) {
	if r.c.journal.log.Head(actor).Seq > 0 {
		delete(r.trees.of(actor, r.c.turn.Now).lazy, p)
		delete(r.trees.common.lazy, p)
	}
}

// patience returns how long an actor's announced entry has to arrive by itself.
func (r *replicator) patience(actor crdt.ActorID) time.Duration {
	if t := r.trees.own[actor]; t != nil {
		return t.lag.patience()
	}
	return r.trees.common.lag.patience()
}

// spread passes on fresh batches: in full over eager links, and as an announcement over lazy ones. All recipients share the same message.
func (r *replicator) spread(from crdt.MachineID, fresh bundle) {
	if len(fresh.batches) == 0 {
		return
	}

	var whole wire.Message
	lazy := r.trees.of(fresh.actor, r.c.turn.Now).lazy
	author := r.c.journal.machine(fresh.actor)
	if !from.IsZero() && r.c.turn.Members.Alive(author) && author != r.c.turn.Self.ID {
		r.c.turn.Members.Get(author, r.c.turn.Now).Heard = r.c.turn.Now
	}

	for i, to := range r.c.turn.Members.Connected() {
		switch {
		case to == from:
		case lazy[to]:
			r.announcer.add(r.c.turn, i, author, fresh, r.trees.isLate())
		default:
			if whole == nil {
				whole = wire.Push{Batches: fresh.batches, Fresh: true}
			}
			if from.IsZero() { // own entries also wait for the sync
				r.c.turn.Send(to, whole)
			} else {
				r.c.turn.Out.Relay = append(r.c.turn.Out.Relay, wire.Envelope{To: to, Message: whole})
			}
		}
	}
}

// notePulled records that anti-entropy has brought an actor's entries up to seq. If no link has announced them, this peer may have
// dropped out of the tree, and may be nobody's neighbour on the ring. So it asks for the next ones.
func (r *replicator) notePulled(from crdt.MachineID, actor crdt.ActorID, seq uint64) {
	t := r.trees.own[actor]
	if t == nil {
		return
	}
	t.pulled = seq
	if t.lazy[from] && r.missing[actor] == nil {
		r.setEager(actor, from)
		r.c.turn.Send(from, wire.Graft{Ranges: []crdt.Range{{Actor: actor, From: seq + 1, To: seq + 1}}})
	}
}

// overtaken reports whether a pushed batch is a duplicate only because anti-entropy was faster. Its link may be the only eager one.
func (f *forest) overtaken(b crdt.Batch) bool {
	t := f.own[b.Actor]
	if t == nil {
		return false
	}

	pulled := t.pulled
	if b.Last() >= pulled {
		t.pulled = 0
	}
	return b.Last() <= pulled
}

// arrived updates the trees after an entry came over a link, fresh or as a duplicate.
func (r *replicator) arrived(from crdt.MachineID, actor crdt.ActorID, fresh bool) {
	if fresh {
		r.setEager(actor, from)
		r.trees.punctual++
		if g := r.missing[actor]; g != nil && r.c.journal.log.Head(actor).Seq >= g.seq {
			r.trees.observe(actor, r.c.turn.Now, r.c.turn.Now.Sub(g.seen))
			delete(r.missing, actor)
		}
		return
	}
	if !r.trees.of(actor, r.c.turn.Now).lazy[from] {
		r.setLazy(actor, from)
		r.c.turn.Send(from, wire.Prune{Actor: actor})
	}
}

// receiveHave records announced entries that are not here yet.
func (r *replicator) receiveHave(from crdt.MachineID, m wire.Have) {
	r.noteAcked(from, m.Heads)
	for actor, head := range m.Heads { // the order has no effect
		if head.Seq <= r.c.journal.log.Head(actor).Seq {
			if r.c.journal.machine(actor) != from { // the author takes an announcement as an acknowledgement
				r.announcer.drop(from, actor, head)
			}
			continue
		}
		g := r.missing[actor]
		if g == nil {
			g = &missing{seen: r.c.turn.Now, due: r.c.turn.Now.Add(r.patience(actor))}
			r.missing[actor] = g
		}
		g.seq = max(g.seq, head.Seq)
		if !slices.Contains(g.from, from) {
			g.from = append(g.from, from)
		}
	}
}

// graft requests announced entries that are overdue, each time from the next machine that announced them.
func (r *replicator) graft() {
	for _, actor := range sortedActors(r.missing) {
		g := r.missing[actor]
		have := r.c.journal.log.Head(actor).Seq
		if have >= g.seq || len(g.from) == 0 {
			delete(r.missing, actor)
			continue
		}
		if r.c.turn.Now.Before(g.due) {
			continue
		}
		to := g.from[0]
		g.from = g.from[1:]
		g.due = r.c.turn.Now.Add(r.patience(actor))
		r.setEager(actor, to)
		r.c.turn.Send(to, wire.Graft{Ranges: []crdt.Range{{Actor: actor, From: have + 1, To: g.seq}}})
	}
}

func (r *replicator) receiveGraft(from crdt.MachineID, m wire.Graft) {
	for _, g := range m.Ranges[:min(len(m.Ranges), maxRanges)] {
		r.setEager(g.Actor, from)
	}
	r.serve(from, m.Ranges, true)
}

// graftWake returns the time at which the next announced entry is overdue.
func (r *replicator) graftWake() time.Time {
	var next time.Time
	for _, g := range r.missing {
		next = turn.Earliest(next, g.due)
	}
	return next
}

func sortedActors[V any](m map[crdt.ActorID]V) []crdt.ActorID {
	actors := make([]crdt.ActorID, 0, len(m))
	for a := range m {
		actors = append(actors, a)
	}
	slices.SortFunc(actors, crdt.ActorID.Compare)
	return actors
}
