package replica

import (
	"slices"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
)

// pull requests the entries that are missing here, unless a Pull to the peer is still unanswered.
// The end of that answer then requests more. It returns the number of incomplete logs.
func (r *replicator) pull(from crdt.MachineID, theirs crdt.Heads) int {
	lacking := 0
	for actor, head := range theirs { // the order has no effect
		want := head.Seq
		if refusedFrom, refused := r.c.journal.log.Refused(actor); refused {
			want = min(want, refusedFrom-1)
		}
		if want <= r.c.journal.log.Head(actor).Seq {
			continue
		}
		lacking++
		if r.c.former.isPaused(actor, from) {
			continue
		}
		if next := (pull{to: want, of: from}); !yields(r, actor, next) {
			r.pulls[actor] = next
		}
	}
	limitPulls(r, from)
	if !r.c.turn.Now.Before(r.asking[from].due) {
		r.pullOn(from)
	}
	return lacking
}

// yields reports whether a pull is needless, because another machine is asked for that log. A member may claim entries that it never
// sends, so a manager's pull always comes first, and then that of the member that may have written the log.
func yields(r *replicator, actor crdt.ActorID, next pull) bool {
	running, asked := r.pulls[actor]
	if !asked || running.of == next.of || !r.c.turn.Now.Before(r.asking[running.of].due) {
		return false
	}
	isMember := r.c.turn.Trust.Untrusted
	if isMember(running.of) != isMember(next.of) {
		return isMember(next.of)
	}
	if isMember(running.of) {
		switch r.c.journal.machine(actor) {
		case running.of:
			return true
		case next.of, crdt.MachineID{}:
			return false
		}
	}
	return running.to >= next.to
}

// limitPulls forgets the logs that are wanted from a member beyond those of one Pull, since it can make up any number of them.
// A later exchange of heads names them again.
func limitPulls(r *replicator, from crdt.MachineID) {
	if len(r.pulls) <= maxRanges || !r.c.turn.Trust.Untrusted(from) {
		return
	}
	ranges, _ := r.wanted(from)
	for _, surplus := range ranges[min(len(ranges), maxRanges):] {
		delete(r.pulls, surplus.Actor)
	}
}

// answered requests more at the end of an answer. If the answer brought nothing, the next exchange
// of heads is soon enough.
func (r *replicator) answered(from crdt.MachineID) {
	before, asked := r.asking[from]
	delete(r.asking, from)
	if _, missing := r.wanted(from); asked && missing < before.missing {
		r.pullOn(from)
	}
}

// pullOn requests the entries that are still wanted from a machine.
func (r *replicator) pullOn(from crdt.MachineID) {
	ranges, missing := r.wanted(from)
	if len(ranges) == 0 {
		return
	}
	r.asking[from] = asking{due: r.c.turn.Now.Add(pullPatience), missing: missing}
	r.c.turn.Send(from, wire.Pull{Ranges: ranges[:min(len(ranges), maxRanges)]})
}

// wanted returns the ranges that are still wanted from a machine, unknown actors first, and the
// number of their entries. It forgets ranges that have arrived.
func (r *replicator) wanted(from crdt.MachineID) (ranges []crdt.Range, entries uint64) {
	for _, actor := range sortedActors(r.pulls) {
		p := r.pulls[actor]
		if p.of != from {
			continue
		}
		have := r.c.journal.log.Head(actor).Seq
		if have >= p.to {
			delete(r.pulls, actor)
			continue
		}
		ranges = append(ranges, crdt.Range{Actor: actor, From: have + 1, To: p.to})
		entries += p.to - have
	}
	slices.SortStableFunc(ranges, func(a, b crdt.Range) int {
		return boolInt(a.From > 1) - boolInt(b.From > 1)
	})
	return ranges, entries
}

func (r *replicator) receivePull(from crdt.MachineID, m wire.Pull) { r.serve(from, m.Ranges, false) }

func (r *replicator) serve(to crdt.MachineID, ranges []crdt.Range, fresh bool) {
	if len(ranges) > 0 {
		ranges = ranges[:min(len(ranges), maxRanges)]
		r.c.compaction.attest(to, ranges)
		r.c.turn.Out.Serve = append(r.c.turn.Out.Serve, turn.Serve{To: to, Ranges: ranges, Fresh: fresh})
	}
}
