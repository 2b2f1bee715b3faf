package replica

import (
	"time"

	"starling.dev/starling/crdt"
)

// Interim entries wait at most for interimDelay, and only while they are smaller than interimBytes in all.
const (
	interimDelay = 500 * time.Millisecond
	interimBytes = 64 << 10
)

// bundle holds consecutive encoded batches of one actor, which travel in one message. So they cost each peer one turn, one sync and
// one round of announcements.
type bundle struct {
	actor   crdt.ActorID
	head    crdt.Head // after the last batch
	batches [][]byte
	bytes   int
	// announcedBy lists the machines whose announcement came before the last batch.
	announcedBy []crdt.MachineID
}

func (b *bundle) add(actor crdt.ActorID, head crdt.Head, raw []byte) {
	b.actor, b.head, b.announcedBy = actor, head, nil
	b.batches = append(b.batches, raw)
	b.bytes += len(raw)
}

// outbox holds the own batches that have not been pushed. They are committed like all others, so after a crash, anti-entropy
// spreads them.
type outbox struct {
	bundle
	due time.Time // zero if it is empty
}

// WriteInterim is like Write, for a change that no other machine waits for. The change becomes durable in this turn, but is sent
// with the next change that is not interim, or after half a second.
func (c *Replica) WriteInterim(ch crdt.Change, changed func(crdt.Ref)) crdt.ID {
	urgent := c.journal.urgent
	id := c.journal.write(ch, changed)
	c.journal.urgent = urgent
	return id
}

// Flush sends the interim changes of earlier turns.
func (c *Replica) Flush() { c.spread.flushOutbox() }

// push spreads an own batch, together with those that wait. A batch that is not urgent waits too.
func (r *replicator) push(b crdt.Batch, head crdt.Head, urgent bool) {
	if b.First == 1 {
		r.flushOutbox() // of the previous log
		r.trees.plant(b.Actor, r.c.turn.Now)
	}
	if len(r.c.turn.Members.Connected()) == 0 {
		r.outbox = outbox{}
		return
	}

	r.outbox.add(b.Actor, head, b.Encode())
	if urgent || r.outbox.bytes >= interimBytes {
		r.flushOutbox()
	} else if r.outbox.due.IsZero() {
		r.outbox.due = r.c.turn.Now.Add(interimDelay)
	}
}

// flushOutbox spreads the batches that wait. Each stage of anti-entropy calls it, or the other peer would pull them, and pass none on.
func (r *replicator) flushOutbox() {
	r.spread(crdt.MachineID{}, r.outbox.bundle)
	r.outbox = outbox{}
}
