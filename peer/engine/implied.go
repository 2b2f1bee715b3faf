package engine

import (
	"maps"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/registry"
)

// writeImplied writes the edit that an object implies, if this peer is the one to do so; see [lifecycle.Kind.Implies].
func (e *supervisor) writeImplied(t *tracked, snap *lifecycle.Object, v *view) {
	if t.kind.Implies == nil || snap.Deleted || !e.writesFor(t) {
		return
	}
	edit, ok := t.kind.Implies(snap, v)
	if !ok {
		return
	}

	ch := crdt.Change{Object: crdt.Ref(edit.Key), Author: api.ProgramAuthor + edit.Loop, Message: edit.Note}
	old, exists := e.table.Live(ch.Object)
	switch {
	case exists && edit.Delete:
		e.deleteLife(ch.Object, old.ID(), ch.Author, edit.Note)
	case exists:
		ch.Incarnation, ch.Parents = old.ID(), old.Heads()
		patched := api.Fields(old.Values()).Clone()
		maps.Copy(patched, edit.Fields)
		ch.Ops = registry.Ops(api.Diff(old.Values(), patched))
	case !edit.Delete:
		ch.Ops = append([]crdt.Op{{Kind: crdt.OpCreate}}, registry.Ops(api.Diff(nil, edit.Fields))...)
	}
	if len(ch.Ops) > 0 {
		e.propagator.Record(ch)
	}
}

// writesFor reports whether this peer writes the edits that an object implies. That is the object's machine if it is a manager, since
// two peers may each take themselves for the executor, and would create two objects of one name.
func (e *supervisor) writesFor(t *tracked) bool {
	machine := t.machine()
	if machine == "" || e.membership.member(machine).Untrusted {
		return e.membership.executes(t)
	}
	return machine == e.turn.Self.Name
}
