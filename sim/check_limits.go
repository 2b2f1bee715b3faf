package sim

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
)

// spender is a loop, in one life of a store, and an object that it writes about.
type spender struct {
	actor crdt.ActorID
	ref   crdt.Ref
	loop  string
}

// spending is the part of its budget that a loop has used, with the time of the last entry by
// virtual time and by the writer's clock.
type spending struct {
	entries float64
	at      time.Duration
	clock   uint64
}

// spends checks invariant 11 for loops: none writes more about an object than its budget and what
// it has earned since, by virtual time or by its machine's clock, which may jump. Undos never wait
// for the budget and are not part of it.
func (c *checker) spends(actor crdt.ActorID, ch *crdt.Change) {
	const slack = 8 // for steps of one loop that start together, and for results of engine.Lost
	for _, op := range ch.Ops {
		if op.Kind != crdt.OpResult || op.Register == nil || op.Register.Phase == crdt.PhaseUndone || op.Register.Code == api.UndoFailed {
			continue
		}
		key := spender{actor, ch.Object, ch.Author}
		s, clock := c.spent[key], uint64(crdt.Millis(ch.HLC))
		earned := max(c.w.now-s.at, time.Duration(clock-min(s.clock, clock))*time.Millisecond)
		s.entries = max(0, s.entries-earned.Seconds()/lifecycle.EntryEvery.Seconds()) + weightOf(op.Register)
		s.at, s.clock = c.w.now, max(s.clock, clock)
		c.spent[key] = s
		if s.entries > lifecycle.DefaultEntries+slack {
			c.w.fail(11, "%s has written %.0f entries about %s at once; its budget is %d", ch.Author, s.entries, ch.Object, lifecycle.DefaultEntries)
		}
	}
}

// weightOf returns how much of a budget a result uses. A deployment has a whole budget for every 15 pods.
func weightOf(r *crdt.Register) float64 {
	const pods = 15
	return pods / float64(max(api.Fields(r.Outputs).Int("status.replicas"), pods))
}

// begun checks invariant 11 for logs: a machine begins one log for each boot, not for each start of
// its peer, and one after its demotion. A commit can also contain the start of an older own log, if the disk had lost it and
// another machine sends it back. That log does not begin here.
func (c *checker) begun(m *machine, commit crdt.Commit) {
	own := commit.HighWater.Actor // the log that this turn wrote to, if any
	if !slices.ContainsFunc(commit.Batches, func(b crdt.Batch) bool { return b.Actor == own && b.Birth != nil }) {
		return
	}
	birth, _ := m.core.Birth(own)
	if _, demoted := m.core.Trust().FormerLogs(m.id)[birth.Before]; !m.begins && !demoted {
		c.w.fail(11, "%s begins another log, though it knows the end of the one before", m.name)
	}
	m.begins = false
}

// queue checks invariant 11 for one queue.
func (c *checker) queue(m *machine, name string, length int) {
	const limit = 4096 // as in peer.Driver
	if length > limit {
		c.w.fail(11, "the %s of %s holds %d events, its limit is %d", name, m.name, length, limit)
	}
}

// waking checks invariant 11 for time: a core that asks to be woken at once, again and again, while
// nothing happens would never let its machine sleep.
func (c *checker) waking(m *machine, wake time.Time) {
	const limit = 200
	if wake.IsZero() || wake.After(m.clock()) {
		m.spins = 0
		return
	}
	if m.spins++; m.spins > limit {
		c.w.fail(11, "%s has wanted to be woken at once %d times in a row", m.name, m.spins)
	}
}
