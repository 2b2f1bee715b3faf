package engine

import (
	"encoding/binary"
	"encoding/hex"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
)

// Most objects are at rest most of the time. The engine keeps only a few words for each. It decodes
// the rest from the folded object on demand, and evicts it when it has not been used for a while.
// Results must not depend on whether an object is cached.

// warm is the cached part of an object.
type warm struct {
	snap *lifecycle.Object
	mark *crdt.Object // of the folded object that snap was made from
	// trusted are the results that managers wrote, and tenure says which of the members' count.
	trusted map[string]lifecycle.Result
	tenure  tenure
	machine string // that it is placed on, "" if undecided
	own     bool   // this machine wrote one of its results
	creator string
	memo    lifecycle.Memo
	asChild *childMemo
	value   any           // see view.Cached
	invalid []api.Problem // of a merge that is therefore not in effect
	used    bool          // since it was last considered for eviction
}

// snap returns the object as the lifecycle engine reads it; nil if it does not exist. The result is immutable.
func (t *tracked) snap() *lifecycle.Object {
	if t.life == 0 {
		return nil
	}
	return t.cached().snap
}

// cached returns the cached object, decoding it if it was evicted.
func (t *tracked) cached() *warm {
	if t.warm == nil {
		t.of.cache(t)
	}
	t.warm.used = true
	return t.warm
}

// cache decodes the folded object of t, and reports whether it exists.
func (e *table) cache(t *tracked) bool {
	o, ok := e.replica.State().Object(t.ref)
	if !ok {
		t.warm = nil
		return false
	}
	t.warm = e.snapshot(t, o, t.warm)
	e.standing(t.warm)
	t.warm.used, t.warm.creator = true, o.Creator()
	t.stopped = t.warm.snap.Fields.String("lifecycle.target") == api.TargetStopped
	if !t.evictable && (e.catalog.evicts(t.ref.Kind) || e.departed(t)) {
		t.evictable = true
		e.evictable = append(e.evictable, t)
		e.evict()
	}
	return true
}

// standing caches the values that every evaluation needs.
func (e *table) standing(w *warm) {
	machine, _ := w.snap.Field("status.machine")
	w.machine = strings.Trim(machine, `"`)
	for _, r := range w.snap.Results {
		w.own = w.own || r.Executor == e.turn.Self.Name
	}
}

// machine returns where an object's machine steps run: for a Machine, itself.
func (t *tracked) machine() string {
	if t.kind.Table.IsMachine {
		return t.ref.Name
	}
	return t.cached().machine
}

// evicts reports whether objects of the kind are evicted at all. Kinds with few, often-read objects are not.
func (e *catalog) evicts(kind string) bool {
	k, builtIn := e.builtin[kind]
	return !builtIn || k.Reserve != nil
}

// departed reports whether t describes a machine that is no member any more. Few read it, and there can be
// many.
func (e *table) departed(t *tracked) bool {
	_, member := e.turn.Trust.IDOf(t.ref.Name)
	return t.kind.Table.IsMachine && !member
}

// evict drops objects that were not used recently.
func (e *table) evict() {
	for len(e.evictable) > e.limit {
		t := e.evictable[0]
		e.evictable = e.evictable[1:]
		if t.warm != nil && t.warm.used {
			t.warm.used = false
			e.evictable = append(e.evictable, t)
			continue
		}
		t.warm, t.evictable = nil, false
		t.tidy()
	}
}

// tidy frees empty maps.
func (t *tracked) tidy() {
	empty(&t.running)
	empty(&t.tries)
	empty(&t.adopted)
	empty(&t.queued)
	empty(&t.again)
	empty(&t.feedback)
	empty(&t.looked)
}

func empty[K comparable, V any](m *map[K]V) {
	if len(*m) == 0 {
		*m = nil
	}
}

// put writes into a map, which it creates if needed.
func put[K comparable, V any](m *map[K]V, k K, v V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[k] = v
}

// lifeOf returns a short ID of an incarnation, never 0.
func lifeOf(o *crdt.Object) uint64 {
	id := o.ID()
	return max(binary.BigEndian.Uint64(id[:8]), 1)
}

// byID returns the object with the given identity, or nil.
func (e *table) byID(id string) *tracked {
	raw, err := hex.DecodeString(id)
	if err != nil || len(raw) != 8 {
		return nil
	}
	life := max(binary.BigEndian.Uint64(raw), 1)
	for _, t := range e.objects {
		if t.life == life && t.snap().ID == id {
			return t
		}
	}
	return nil
}

// tracked returns the objects of a kind, sorted by key.
func (e *table) tracked(kind string) []*tracked {
	return e.trackedIf(kind, func(*tracked) bool { return true })
}

// trackedIf is like tracked, for the objects that match.
func (e *table) trackedIf(kind string, matches func(*tracked) bool) []*tracked {
	var list []*tracked
	for t := range e.ofKind[kind] {
		if t.life != 0 && !t.gone && matches(t) {
			list = append(list, t)
		}
	}
	slices.SortFunc(list, func(a, b *tracked) int { return compareRefs(a.ref, b.ref) })
	return list
}
