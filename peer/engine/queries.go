package engine

import (
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/registry"
)

// Queries answers questions about objects. Call it between turns.
type Queries struct{ e *Engine }

// Queries returns the questions that the engine answers.
func (e *Engine) Queries() Queries { return Queries{e} }

// Seen is one object as this peer sees it now. It is immutable.
type Seen struct {
	Object *lifecycle.Object
	Folded *crdt.Object
	Kind   *registry.Compiled
	Eval   lifecycle.Evaluation
	// Invalid lists the problems of a merge of concurrent edits. An older spec stays in effect then.
	Invalid []api.Problem
}

// See returns an object, or false if it does not exist.
func (q Queries) See(key api.Key) (Seen, bool) {
	t, ok := q.e.table.objects[crdt.Ref(key)]
	if !ok || t.snap() == nil {
		return Seen{}, false
	}
	s := q.see(t)
	return s, !s.Eval.Gone
}

// Recorded is like [Queries.See] for callers that read neither the evaluation nor derived fields, and so is far quicker.
func (q Queries) Recorded(key api.Key) (Seen, bool) {
	t, ok := q.e.table.objects[crdt.Ref(key)]
	if !ok || t.snap() == nil || t.snap().Deleted { // only an evaluation tells whether a deleted object is gone
		return q.See(key)
	}
	folded, _ := q.e.replica.State().Object(t.ref)
	return Seen{Invalid: t.cached().invalid, Object: t.snap(), Folded: folded, Kind: t.kind}, true
}

func (q Queries) see(t *tracked) Seen {
	v := &view{e: q.e.evaluator, forQuery: true}
	snap := q.e.evaluator.derive(t, v)
	folded, _ := q.e.replica.State().Object(t.ref)
	s := Seen{Invalid: t.cached().invalid, Object: snap, Folded: folded, Kind: t.kind}
	s.Eval = lifecycle.EvaluateFrom(t.kind.Graph, &t.cached().memo, snap, q.e.table.goal(t), q.e.evaluator.env(t, snap))
	q.e.evaluator.stays(t, &s.Eval)
	q.e.evaluator.awaitDependants(t, &s.Eval, v)
	return s
}

// List returns the objects of a kind, or of all kinds for "", sorted by key. It leaves out
// objects that are gone.
func (q Queries) List(kind string) []Seen {
	return ListIf(q, kind, func(api.Key, string) bool { return true })
}

// ListIf is like [Queries.List], and evaluates only the wanted objects. Their parent is as in [lifecycle.Outline].
func ListIf(q Queries, kind string, wanted func(key api.Key, parent string) bool) []Seen {
	var seen []Seen
	for _, key := range KeysIf(q, kind, wanted) {
		if s, ok := q.See(key); ok {
			seen = append(seen, s)
		}
	}
	return seen
}

// KeysIf returns the sorted keys that [ListIf] evaluates. A few of their objects may turn out to be gone.
func KeysIf(q Queries, kind string, wanted func(key api.Key, parent string) bool) (keys []api.Key) {
	candidates := maps.Keys(q.e.table.ofKind[kind])
	if kind == "" {
		candidates = maps.Values(q.e.table.objects)
	}

	for t := range candidates {
		if t.life != 0 && !t.stillGone() && wanted(api.Key(t.ref), t.parent) {
			keys = append(keys, api.Key(t.ref))
		}
	}
	slices.SortFunc(keys, api.Key.Compare)
	return keys
}

// Keys returns every name of every kind that ever existed, sorted.
func (q Queries) Keys() []api.Key {
	var keys []api.Key
	for ref := range q.e.table.objects {
		keys = append(keys, api.Key(ref))
	}
	slices.SortFunc(keys, api.Key.Compare)
	return keys
}

// Existing is like Keys, without the objects that are known to be gone.
func (q Queries) Existing() []api.Key {
	return KeysIf(q, "", func(api.Key, string) bool { return true })
}

// Changed returns the time of an object's last change, by the clocks of its writers; zero if the
// object does not exist. A step that has been due since then has not begun or not ended.
func (q Queries) Changed(key api.Key) (at time.Time) {
	t, ok := q.e.table.objects[crdt.Ref(key)]
	if !ok || t.life == 0 {
		return at
	}
	if o, ok := q.e.replica.State().Object(t.ref); ok {
		for _, r := range o.Revs() {
			at = later(at, time.UnixMilli(crdt.Millis(r.HLC)))
		}
	}
	for _, r := range t.snap().Results {
		at = later(at, later(r.Started, r.Finished))
	}
	return at
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// ByID returns the object with the given identity.
func (q Queries) ByID(id string) (*lifecycle.Object, bool) {
	if t := q.e.table.byID(id); t != nil {
		return t.snap(), true
	}
	return nil, false
}

// Holds reports whether one of the steps has made something for the object on this machine, or is about to.
func (q Queries) Holds(id string, steps ...string) bool {
	return slices.ContainsFunc(steps, func(step string) bool { return q.e.effects.has(id, step) })
}

// Placed returns the pods that are placed on this machine, sorted.
func (q Queries) Placed() []api.Key {
	var keys []api.Key
	for _, t := range q.e.table.placed.sorted(q.e.turn.Self.Name) {
		if t.kind.Table.HasContainers {
			keys = append(keys, api.Key(t.ref))
		}
	}
	return keys
}

// Due returns the objects that are due for evaluation.
func (e *Engine) Due() (keys []api.Key) {
	for _, t := range e.agenda.queue {
		keys = append(keys, api.Key(t.ref))
	}
	return keys
}

// Len returns the number of names that the engine knows.
func (e *Engine) Len() int { return len(e.table.objects) }

// Usage returns the total reservation of the objects on a machine, and their number.
func (e *Engine) Usage(machine string) (total lifecycle.Reservation, objects int) {
	for t := range e.table.placed[machine] {
		if t.life != 0 && !t.gone && t.kind.Table.HasContainers {
			objects++
		}
	}
	return e.table.reserved(machine, crdt.Ref{}), objects
}

// Count adds counters for tests and diagnosis to figures.
func (e *Engine) Count(figures map[string]int64) {
	figures["objects"] = int64(len(e.table.objects))
	figures["evaluations"] = e.evaluator.evaluations
	figures["children_read"] = e.evaluator.childrenRead
	figures["actions"] = int64(len(e.runner.actions))
	figures["effects"] = int64(len(e.effects.byID))
	figures["promised"] = e.held.total.CPU // in thousandths
	figures["waiting_wakes"] = int64(e.agenda.wakes.Len())
	figures["unseen"] = int64(len(e.loader.unseen))
	figures["queued"] = int64(len(e.Due()))
}

// Folded returns an object as it follows from another folded state, or false for an unknown name.
func (e *Engine) Folded(o *crdt.Object) (Seen, bool) {
	t, ok := e.table.objects[o.Ref()]
	if !ok {
		return Seen{}, false
	}
	snap := e.table.snapshot(t, o, nil).snap
	return Seen{Object: snap, Folded: o, Kind: t.kind, Eval: lifecycle.Evaluation{
		Goal: t.kind.Goal(snap.Fields), Steps: t.kind.Graph.Recorded(snap),
	}}, true
}

// Objects returns the live objects of a kind, sorted by key, including those that are being
// deleted. The slice and the objects are immutable: followers can keep them, and compare pointers
// to find changes.
func (q Queries) Objects(kind string) []*lifecycle.Object { return q.e.table.list(kind) }
