package engine

import (
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/grace"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer/turn"
)

// ask asks the voters about every machine that an object waits for, if it is time.
func (e *Engine) ask() {
	for _, name := range turn.SortedKeys(e.agenda.asked) {
		if id, ok := e.turn.Trust.IDOf(name); ok && e.silence.Ask(id) {
			e.propagator.SilenceChanged(name)
		}
	}
}

// nextAsk returns when to ask the voters next.
func (e *Engine) nextAsk() (next time.Time) {
	for name := range e.agenda.asked {
		if id, ok := e.turn.Trust.IDOf(name); ok && !e.turn.Members.Alive(id) {
			next = turn.Earliest(next, e.silence.NextAsk(id))
		}
	}
	return next
}

// KernelAnswered reports that a silent machine runs, although its peer does not answer. It is a hint that only delays a failover.
type KernelAnswered struct{ Machine crdt.MachineID }

// Event implements [Event].
func (KernelAnswered) Event() {}

// kernelAnswered wakes nothing: a volume that waits has its own timer, and then sees the latest answer.
func (e *membership) kernelAnswered(a KernelAnswered) {
	if m := e.turn.Members.Get(a.Machine, e.turn.Now); !m.Alive {
		m.Answered = e.turn.Now
	}
}

// HasShortGrace reports whether a pod or a volume on a machine has a short grace.
func (q Queries) HasShortGrace(machine string) bool {
	for t := range q.e.table.placed[machine] { // the order has no effect
		if o := t.snap(); o != nil && grace.IsShort(o.Fields) {
			return true
		}
	}
	return false
}

// AwaitsPeer reports whether a machine is silent, and the home of a volume whose failover a [KernelAnswered] would delay.
func (q Queries) AwaitsPeer(name string) bool {
	home := q.e.membership.member(name)
	if home.Alive {
		return false
	}

	for t := range q.e.table.placed[name] { // the order has no effect
		if o := t.snap(); o != nil && volume.MayAwaitPeer(o, home, q.e.turn.Now) {
			return true
		}
	}
	return false
}
