package engine

import (
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/turn"
)

// An incarnation that loses its name to a concurrent creation keeps its results. It gets the name
// back if the other one is deleted by a person who did not know of it, or if the other's creation
// is revoked. By then its steps have been undone. Steps on a machine are checked there before their
// results are trusted. Results of all other steps are simply trusted, so the peer that undoes such
// a step must record that in the incarnation, whether or not that has the name.

// disclaimed is the last undo that this peer recorded for a step of an incarnation without the
// name.
type disclaimed struct {
	id      string // of the incarnation
	attempt uint64
}

// disclaim records in an incarnation's results that a step was undone.
func (e *recorder) disclaim(t *tracked, id string, step *lifecycle.Step) {
	o := e.table.life(t.ref, id)
	if o == nil || step.Where == lifecycle.OnMachine || e.turn.Trust.Untrusted(e.turn.Self.ID) {
		return
	}
	r, ok := o.Register(step.Name)
	if !ok || r.Phase == crdt.PhaseUndone {
		return
	}
	now := e.turn.Now.UnixMilli()
	reg := crdt.Register{
		Attempt: o.NextAttempt(step.Name), Phase: crdt.PhaseUndone, Executor: e.turn.Self.ID, Reads: r.Reads,
		Queued: now, Ready: now, Started: now, Finished: now,
	}
	put(&t.disclaimed, step.Name, disclaimed{id, reg.Attempt})
	e.appendTo(o, t, step.Name, reg)
}

// disclaimAgain records an undo again in two cases: the incarnation got its name back before the
// undo ended, or another peer repeated the step before it learned of the undo. The repeated step
// may have run before the undo ended.
func (e *recorder) disclaimAgain(t *tracked) {
	if t.life == 0 {
		return
	}
	id := t.snap().ID
	for _, name := range turn.SortedKeys(e.effects.byID[id]) {
		ef := e.effects.byID[id][name]
		if _, busy := t.running[name]; busy || !ef.Back {
			continue
		}
		ef.Back = false
		e.effects.keep(id, name, ef)
		if step, ok := t.kind.Graph.Step(name); ok {
			e.disclaim(t, id, &step)
		}
	}
	for _, name := range turn.SortedKeys(t.disclaimed) {
		r, said := t.snap().Results[name], t.disclaimed[name]
		switch step, ok := t.kind.Graph.Step(name); {
		case said.id != id:
		case !ok || r.Attempt > said.attempt:
			delete(t.disclaimed, name) // the author of that result knew of the undo
		case r.Executor != e.turn.Self.Name:
			e.disclaim(t, id, &step)
		}
	}
}

// life returns the incarnation of a name with the given short ID, or nil.
func (e *table) life(ref crdt.Ref, id string) *crdt.Object {
	for _, o := range e.replica.State().Incarnations(ref) {
		if ShortID(o) == id {
			return o
		}
	}
	return nil
}
