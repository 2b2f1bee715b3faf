package engine

import (
	"encoding/binary"
	"encoding/hex"
	"maps"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/registry"
)

// snapshot converts the folded object for the lifecycle engine. It shares unchanged parts with the
// previous snapshot, since nearly every change concerns one result.
func (e *table) snapshot(t *tracked, o *crdt.Object, old *warm) *warm {
	w := &warm{mark: o.Mark()}
	w.snap = &lifecycle.Object{Key: api.Key(t.ref), Rev: o.Number(), Heads: hashOfHeads(o), Deleted: o.Deleted()}
	if old == nil || old.mark.ID() != o.ID() {
		w.snap.ID, w.snap.Fields = ShortID(o), w.spec(t.kind, o)
		w.snap.Left, w.snap.Revisions = t.kind.Left(o), t.kind.Revisions(o, nil, lifecycle.Revisions{})
		registers := o.Registers()
		w.trusted = make(map[string]lifecycle.Result, len(registers))
		for step, r := range registers {
			w.trusted[step] = e.result(&r)
		}
		e.addReports(t, o, w)
		return w
	}
	w.memo, w.invalid = old.memo, old.invalid
	w.snap.ID, w.snap.Fields, w.snap.Left, w.trusted = old.snap.ID, old.snap.Fields, old.snap.Left, old.trusted
	w.snap.Revisions = old.snap.Revisions
	if !o.SameFields(old.mark) {
		w.snap.Left, w.snap.Revisions = t.kind.Left(o), t.kind.Revisions(o, old.mark, old.snap.Revisions)
		w.snap.Fields = w.spec(t.kind, o)
	}
	shared := true
	o.RegistersSince(old.mark, func(step string, r *crdt.Register) {
		if shared {
			w.trusted, shared = maps.Clone(old.trusted), false
		}
		if r == nil {
			delete(w.trusted, step)
		} else {
			w.trusted[step] = e.result(r)
		}
	})
	e.addReports(t, o, w)
	return w
}

// ShortID returns an object's identity as steps and machines see it.
func ShortID(o *crdt.Object) string {
	id := o.ID()
	return hex.EncodeToString(id[:8])
}

func (e *table) result(r *crdt.Register) lifecycle.Result {
	return lifecycle.Result{
		Attempt: r.Attempt, Phase: lifecycle.Phase(r.Phase), Reads: r.Reads,
		Executor: e.turn.Trust.NameOf(r.Executor),
		Queued:   fromMillis(r.Queued), Ready: fromMillis(r.Ready),
		Started: fromMillis(r.Started), Finished: fromMillis(r.Finished),
		Outputs: r.Outputs, Code: r.Code, Message: r.Message,
		Failures: int(r.Failures), RetryAt: fromMillis(r.RetryAt),
	}
}

func fromMillis(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms).UTC()
}

// spec returns the spec in effect with defaults filled in, and notes the problems of a merge.
func (w *warm) spec(kind *registry.Compiled, o *crdt.Object) (spec api.Fields) {
	spec, w.invalid = kind.Spec(o)
	return kind.Effective(spec)
}

// hashOfHeads returns [lifecycle.Object.Heads]. The IDs of changes are hashes already.
func hashOfHeads(o *crdt.Object) (hash uint64) {
	for _, id := range o.Heads() {
		hash ^= binary.BigEndian.Uint64(id[:])
	}
	return hash
}
