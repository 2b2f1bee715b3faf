package engine

import (
	"slices"

	"starling.dev/starling/crdt"
)

// Finished implements [replica.Lifecycles]. The incarnation that has the name goes last, since the log records
// its undo. Otherwise the name would pass to another one, whose undo is not recorded.
func (e *Engine) Finished(o *crdt.Object) bool {
	t := e.table.objects[o.Ref()]
	if t == nil || t.life != lifeOf(o) {
		return true
	}
	others := func(i *crdt.Object) bool { return i.ID() != o.ID() }
	return t.gone && !slices.ContainsFunc(e.replica.State().Incarnations(o.Ref()), others)
}

// Collectable implements [replica.Lifecycles].
func (e *Engine) Collectable(o *crdt.Object) bool {
	t := e.table.objects[o.Ref()]
	return t != nil && !t.kind.Graph.Parental() && e.Finished(o) && !e.effects.any(ShortID(o))
}

// Ended implements [replica.Lifecycles]. Only children are collected.
func (e *Engine) Ended(visit func(crdt.Ref)) {
	for ref, t := range e.table.objects { // the order has no effect
		if t.life == 0 || t.parent == "" || (!t.gone && !t.reused) {
			continue
		}
		if len(e.replica.State().Incarnations(ref)) == 1 {
			t.reused = false
		}
		visit(ref)
	}
}

// Collected implements [replica.Lifecycles].
func (e *Engine) Collected(o *crdt.Object) {
	id := ShortID(o)
	delete(e.evaluator.health, id) // a probe's result may have arrived after the end
	if !e.effects.any(id) {
		e.runner.strike(id)
	}
	e.propagator.Changed(o.Ref())
}

// forget drops a name without an object once no action runs for it.
func (e *reconciler) forget(t *tracked) {
	if len(t.running) == 0 && len(e.effects.lives[t.ref]) == 0 && e.table.objects[t.ref] == t {
		delete(e.table.objects, t.ref)
		e.table.ofKind.remove(t.ref.Kind, t)
	}
}
