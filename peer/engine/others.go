package engine

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	podkind "starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/registry"
)

// objectTopic is the topic of one object. A change of the object wakes all objects that wait for it.
func objectTopic(ref crdt.Ref) string { return "object/" + api.Key(ref).String() }

// objectTopics returns the topics of the objects with the given keys, as written in a spec.
func (e *catalog) objectTopics(keys []string) (topics []string) {
	for _, key := range keys {
		if ref, ok := e.refOf(key); ok {
			topics = append(topics, objectTopic(ref))
		}
	}
	return topics
}

func (e *catalog) refOf(key string) (crdt.Ref, bool) {
	k, err := e.reg.Catalog.ParseKey(key)
	return crdt.Ref(k), err == nil
}

// Standing returns the state of an object, as this peer sees it.
func (v *view) Standing(key string) (s lifecycle.Standing) {
	e := v.e
	ref, ok := e.catalog.refOf(key)
	t := e.table.objects[ref]
	if !ok || t == nil || t.life == 0 || t.gone {
		return s
	}
	s = lifecycle.Standing{Exists: true, Verdict: e.verdictNow(t), Goal: e.table.goal(t)}
	for _, r := range podkind.Required(t.snap().Fields) {
		if other, ok := e.catalog.refOf(r); ok {
			s.Requires = append(s.Requires, api.Key(other).String())
		}
	}
	s.Up = (t.kind.Up(t.snap(), s.Verdict) && !t.kind.Down(s.Goal)) || e.outlastsDependants(t)
	return s
}

// Started implements [lifecycle.Others].
func (v *view) Started(key string) bool {
	ref, _ := v.e.catalog.refOf(key)
	o, ok := v.Object(api.Key(ref))
	if !ok || o.Deleted {
		return false
	}

	for _, t := range v.e.table.children.existing(o.Key.String()) {
		if child, ok := v.Object(api.Key(t.ref)); ok && podkind.Started(child, v) {
			return true
		}
	}
	return podkind.Started(o, v)
}

// Nearest returns the key that is most similar to the given one.
func (v *view) Nearest(key, except string) string {
	ref, ok := v.e.catalog.refOf(key)
	if !ok {
		return ""
	}
	var keys []string
	for t := range v.e.table.ofKind[ref.Kind] {
		if k := api.Key(t.ref).String(); t.life != 0 && !t.gone && k != except {
			keys = append(keys, k)
		}
	}
	slices.Sort(keys)
	return api.Nearest(api.Key(ref).String(), keys)
}

// bindings bounds the length of a chain of bindings.
const bindings = 8

// goalOf returns the goal of an object with these fields. An object that is bound to a missing or
// stopped one is stopped, whatever its own target.
func (e *table) goalOf(kind *registry.Compiled, f api.Fields, depth int) string {
	goal := kind.Goal(f)
	if !kind.Down(goal) && slices.Contains(kind.Graph.Goals(), api.TargetStopped) && e.downOf(f, depth) != "" {
		return api.TargetStopped
	}
	return goal
}

// GoalOf returns the goal of an object of a kind with these fields.
func (e *table) GoalOf(kind *registry.Compiled, f api.Fields) string { return e.goalOf(kind, f, 0) }

// downOf returns the first bound object that is down: its key as written, or "". A circle of
// bindings holds nothing down. Each binding is a requirement as well, and that reports the circle.
func (e *table) downOf(f api.Fields, depth int) string {
	if depth > bindings {
		return ""
	}
	for _, key := range podkind.Bound(f) {
		ref, ok := e.catalog.refOf(key)
		t := e.objects[ref]
		if !ok || t == nil || t.life == 0 || t.gone || t.snap().Deleted || t.kind.Down(e.goalOf(t.kind, t.snap().Fields, depth+1)) {
			return key
		}
	}
	return ""
}

// WaitsFor returns the key of the required object that a pod waits for, or "".
func (s Seen) WaitsFor() string { return podkind.WaitsFor(s.Object.Status()) }

// BoundDown returns the object that holds a bound one down, and its state; "" if none does.
func (q Queries) BoundDown(key api.Key) (other, how string) {
	t, ok := q.e.table.objects[crdt.Ref(key)]
	if !ok || t.life == 0 || t.kind.Down(t.kind.Goal(t.snap().Fields)) {
		return "", ""
	}
	if other = q.e.table.downOf(t.snap().Fields, 0); other == "" {
		return "", ""
	}
	s := (&view{e: q.e.evaluator}).Standing(other)
	switch {
	case !s.Exists:
		return other, "does not exist"
	case s.Goal == lifecycle.Deleted:
		return other, "is being deleted"
	}
	return other, "is " + s.Goal
}
