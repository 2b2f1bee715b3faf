package replica

import (
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
)

// Replica is this peer's copy of the replicated state.
type Replica struct {
	Reader
	cfg     Config
	turn    *turn.Turn
	journal *journal
	spread  *replicator
	former  formerLogs
	// compaction drops log entries that have no effect.
	compaction *compaction
}

// New returns an empty replica. Load fills it. The configuration has all optional fields set.
func New(cfg Config, t *turn.Turn) (*Replica, error) {
	c := &Replica{cfg: cfg, turn: t}
	c.Reader, c.former = Reader{c}, formerLogs{c, map[logSource]time.Time{}}
	c.spread, c.compaction = newReplicator(c), newCompaction(c)
	var err error
	c.journal, err = newJournal(c)
	return c, err
}

// Load folds the log on disk. It returns the objects in it, except those that came with a checkpoint
// and have not changed since. It passes the checkpoint's notes on objects to noted, which reports
// whether some of the object's results are among the latest.
func (c *Replica) Load(rec Recovery, lifecycles Lifecycles, noted func(crdt.Ref, string) (bool, error)) (changed map[crdt.Ref]bool, err error) {
	c.compaction.lifecycles = lifecycles
	if err := c.compaction.load(rec.Local); err != nil {
		return nil, err
	}
	return c.journal.load(rec, noted)
}

// Receive handles a message about the log or its compaction, and ignores others. It calls changed
// after each change that has an effect, with its object.
func (c *Replica) Receive(from crdt.MachineID, m wire.Message, changed func(crdt.Ref)) {
	switch m := m.(type) {
	case wire.Push:
		c.spread.receivePush(from, m, changed)
	case wire.Digest:
		c.spread.receiveDigest(from, m)
	case wire.Vector:
		c.spread.receiveVector(from, m)
	case wire.Ack:
		c.spread.receiveAck(from, m)
	case wire.Have:
		c.spread.receiveHave(from, m)
	case wire.Graft:
		c.spread.receiveGraft(from, m)
	case wire.Prune:
		c.spread.setLazy(m.Actor, from)
	case wire.Pull:
		c.spread.receivePull(from, m)
	case wire.CompactedOffer:
		c.compaction.receiveOffer(from, m)
	case wire.CompactedLogs:
		c.compaction.receiveLogs(from, m)
	case wire.CompactedPull:
		c.compaction.receivePull(from, m)
	case wire.Sums:
		c.receiveSums(from, m)
	}
}

// Joined adds a link to a member that became reachable.
func (c *Replica) Joined(m crdt.MachineID) { c.spread.joined(m) }

// Gone forgets the state of a link.
func (c *Replica) Gone(m crdt.MachineID) { c.spread.gone(m) }

// Write appends a change to the own log and returns its ID. It folds the change at once, and calls
// changed like Receive.
func (c *Replica) Write(ch crdt.Change, changed func(crdt.Ref)) crdt.ID {
	return c.journal.write(ch, changed)
}

// Finish ends the turn. It runs periodic tasks, and signs the turn's own changes as a batch.
func (c *Replica) Finish() {
	c.spread.periodic()
	c.compaction.periodic()
	c.journal.seal()
	c.spread.announcer.flush(c.turn)
}

// NextWake returns when Finish has something to do again.
func (c *Replica) NextWake() time.Time {
	return turn.Earliest(c.spread.nextWake(), c.compaction.nextWake())
}

// Rejudge updates the state after the authorisation log changed since a snapshot. It returns false
// if the log must be folded again. It calls changed with the object of each change that it judged again.
func (c *Replica) Rejudge(before *identity.Snapshot, changed func(crdt.Ref)) bool {
	return c.journal.rejudge(before, changed)
}

// Retry folds the entries that waited for authorisation, and returns their objects.
func (c *Replica) Retry() []crdt.Ref {
	c.journal.folded = c.journal.log.Heads()
	return c.journal.state.Retry()
}

// State returns the folded state. Only the replica changes it.
func (c *Replica) State() *crdt.State { return c.journal.state }

// Cursor returns the head of the own log.
func (c *Replica) Cursor() crdt.Heads {
	return crdt.Heads{c.journal.actor: c.journal.log.Head(c.journal.actor)}
}

// OwnSeq returns the sequence number of the last own change, sealed or not.
func (c *Replica) OwnSeq() uint64 { return c.journal.ownSeq() }

// Holder returns another machine that has the own entry seq on its disk.
func (c *Replica) Holder(seq uint64) (crdt.MachineID, bool) { return c.spread.holder(seq) }
