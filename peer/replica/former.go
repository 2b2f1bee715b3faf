package replica

import (
	"crypto/sha256"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/wire"
)

// formerLogs guards the logs that demoted machines wrote as managers.
//
// A demoted machine's key can still sign for the logs that it wrote as a manager. It could fork them, give a new machine a false
// beginning, or declare their entries compacted. So members can't spread anything about these former logs that the demotion does
// not prove, and a demoted machine no longer changes them.
type formerLogs struct {
	c *Replica
	// unproven holds the time until which a log is not requested from a member, because its last answer was dropped.
	unproven map[logSource]time.Time
}

// logSource is a log, as one machine serves it.
type logSource struct {
	actor crdt.ActorID
	from  crdt.MachineID
}

// unprovenPause is the time between two requests for a former log to a member that could not prove it. A member can prove only as
// much as fits one message. Without a pause, it would send the rest each second, and leave no room in its answers for other logs.
const unprovenPause = time.Minute

// isPaused reports whether a log must not be requested from a machine now.
func (f formerLogs) isPaused(actor crdt.ActorID, from crdt.MachineID) bool {
	return f.c.turn.Now.Before(f.unproven[logSource{actor, from}])
}

// pause stops the requests for a log to a member for a while.
func (f formerLogs) pause(actor crdt.ActorID, from crdt.MachineID) {
	if p, wanted := f.c.spread.pulls[actor]; wanted && p.of == from {
		delete(f.c.spread.pulls, actor)
		f.unproven[logSource{actor, from}] = f.c.turn.Now.Add(unprovenPause)
	}
}

// forget ends the pauses of a member whose link is gone.
func (f formerLogs) forget(member crdt.MachineID) {
	maps.DeleteFunc(f.unproven, func(s logSource, _ time.Time) bool { return s.from == member })
}

// end returns the end of a log that a demoted machine wrote as a manager.
func (f formerLogs) end(machine crdt.MachineID, actor crdt.ActorID) (end crdt.Head, isFormer bool) {
	end, isFormer = f.c.turn.Trust.Known.FormerLogs(machine)[actor]
	return end, isFormer
}

// credible returns the batches that are accepted from a machine. From a member, those of a former log must form a chain that leads
// to the demotion's hash. Later entries, which a machine writes if its disk has lost the demotion, have only a member's authority.
func (f formerLogs) credible(from crdt.MachineID, list []wire.Decoded) []wire.Decoded {
	if !f.c.turn.Trust.Untrusted(from) {
		return list
	}

	writers := map[crdt.ActorID]crdt.MachineID{}
	for _, in := range list {
		if m := f.c.journal.writer(in.Batch); !m.IsZero() {
			writers[in.Batch.Actor] = m
		}
	}

	var kept []wire.Decoded
	proven := map[crdt.ActorID]crdt.Head{} // the entry before the batches that are kept
	for _, in := range slices.Backward(list) {
		b := in.Batch
		end, isFormer := f.end(writers[b.Actor], b.Actor)
		before := crdt.Head{Seq: b.First - 1, Hash: b.Prev}

		switch {
		case !isFormer, before == end, before.Seq > end.Seq:
		case b.Head() == proven[b.Actor], slices.ContainsFunc(in.Changes, func(ch wire.Change) bool { return ch.At.Head == end }):
			proven[b.Actor] = before
		default:
			f.pause(b.Actor, from)
			continue
		}
		kept = append(kept, in)
	}
	slices.Reverse(kept)
	return kept
}

// credibleStatement reports whether a statement about compacted entries is accepted from a machine.
func (f formerLogs) credibleStatement(from crdt.MachineID, st crdt.Compacted) bool {
	trust, writer := f.c.turn.Trust, crdt.MachineIDOf(st.PublicKey)
	_, isFormer := f.end(writer, st.Segment().Actor)
	return !isFormer || !trust.Untrusted(from) || trust.Known.CompactedAsManager(writer, sha256.Sum256(st.Encode()))
}

// isOwn reports whether this machine wrote a log as a manager, and has been demoted since.
func (f formerLogs) isOwn(actor crdt.ActorID) bool {
	_, isFormer := f.end(f.c.turn.Self.ID, actor)
	return isFormer
}

// Demotion signs the turn's own changes so far, and returns the record that would make this machine's logs former ones.
func (c *Replica) Demotion() identity.Demote {
	c.journal.seal()
	d := identity.Demote{Cut: c.CutOf(c.turn.Self.ID)}
	for s, l := range c.compaction.segments { // sorted below
		if _, isOwn := d.Cut[s.Actor]; isOwn {
			for _, st := range l.said {
				d.Compacted = append(d.Compacted, sha256.Sum256(st.Encode()))
			}
		}
	}

	slices.SortFunc(d.Compacted, crdt.ID.Compare)
	d.Compacted = d.Compacted[:min(len(d.Compacted), identity.MaxCompacted)] // managers spread the others
	return d
}

// leave makes the next change of a demoted machine begin a new log.
func (f formerLogs) leave() {
	j := f.c.journal
	if !f.isOwn(j.actor) {
		return
	}
	j.seal()
	j.before, j.actor = crdt.HighWater{Actor: j.actor, Head: j.log.Head(j.actor)}, crdt.ActorID{}
	clear(j.c.spread.acked)
}
