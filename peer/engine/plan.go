package engine

import (
	"cmp"
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/registry"
)

// Known returns an object as the engine knows it, or nil if it does not exist. It must not be changed.
func (e *Engine) Known(ref crdt.Ref) *lifecycle.Object {
	if t := e.table.objects[ref]; t != nil {
		return t.snap()
	}
	return nil
}

// Planner plans the edits of one change set. It is valid until the next turn.
type Planner struct {
	e        *Engine
	together map[api.Key]*lifecycle.Object
	edited   editedTerms
}

// Planner returns a planner for objects that change together, as they will be.
func (e *Engine) Planner(together map[api.Key]*lifecycle.Object) Planner {
	return Planner{e, together, editedTerms{}}
}

// Plan returns the steps that would run if an object became another one with a goal, and the machine
// that it is on. The kind may differ from the current one.
func (p Planner) Plan(kind *registry.Compiled, before, after *lifecycle.Object, goal string) (steps []lifecycle.PlanStep, from string) {
	e := p.e
	ref := crdt.Ref(before.Key)
	t := e.table.objects[ref]
	if t == nil {
		t = &tracked{of: e.table, ref: ref, kind: kind}
	}
	env := e.evaluator.env(t, before)
	v := &planView{view: view{e: e.evaluator}, pod: ref, together: p.together, edited: p.edited}
	var known *lifecycle.Memo
	if t.life != 0 {
		known = &t.cached().memo
	}
	return kind.Graph.Plan(known, before, after, goal, env, v, func(o *lifecycle.Object) *lifecycle.Object {
		v.machine = kind.MachineOf(o)
		if kind.Derive == nil {
			return o
		}
		return e.evaluator.withDerived(kind, o, kind.Derive(o, v), &v.view)
	}), env.Machine
}

// planView is a view for a pod on any machine. Other machines' ledgers are unknown here, so the
// reservations of the pods placed there replace them.
type planView struct {
	view
	pod      crdt.Ref
	machine  string
	together map[api.Key]*lifecycle.Object // as they will be
	edited   editedTerms
}

func (v *planView) Object(key api.Key) (*lifecycle.Object, bool) {
	if o := v.together[key]; o != nil {
		return o, true
	}
	return v.view.Object(key)
}

func (v *planView) Cluster() lifecycle.Cluster { return v }

func (v *planView) IsPlan() bool { return true }

func (v *planView) Edited(key api.Key) bool { return v.together[key] != nil }

func (v *planView) Follow(key api.Key) (*lifecycle.Object, bool) { return v.Object(key) }

func (v *planView) Objects(kind string) []*lifecycle.Object {
	list := slices.Clone(v.view.Objects(kind))
	for i, o := range list {
		list[i] = cmp.Or(v.together[o.Key], o)
	}
	return list
}

// Users gives a child the spec of its parent, if that changes.
func (v *planView) Users(key api.Key) []*lifecycle.Object {
	list := v.view.Users(key)
	for i, o := range list {
		parent, _ := v.e.catalog.refOf(o.Fields.String(FieldParent))
		if next := cmp.Or(v.together[o.Key], v.together[api.Key(parent)]); next != nil {
			changed := *o
			changed.Fields, list[i] = next.Fields.Clone(), &changed
			maps.Copy(changed.Fields, o.Select(FieldParent, registry.FieldParentID, parentSlot))
		}
	}
	return list
}

// Standing returns the state of another object. One that is created together with this one exists then.
func (v *planView) Standing(key string) lifecycle.Standing {
	s := v.view.Standing(key)
	if ref, ok := v.e.catalog.refOf(key); ok && !s.Exists && v.together[api.Key(ref)] != nil {
		return lifecycle.Standing{Exists: true, Verdict: lifecycle.Progressing}
	}
	return s
}

func (v *planView) Held(exceptID string) lifecycle.Reservation {
	if v.machine == v.e.turn.Self.Name {
		return v.view.Held(exceptID)
	}
	return v.e.table.reserved(v.machine, v.pod)
}
