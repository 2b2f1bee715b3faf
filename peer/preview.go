package peer

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/registry"
)

// preview holds the kinds as they would be after a change set.
type preview struct {
	*registry.Registration
	edits []Edit
}

// preview computes the kinds after a change set, and refuses one that does not fit. New Kinds,
// Targets and Steps rank as the youngest, since the older of two that clash wins.
func (w *writes) preview(edits []Edit) (preview, *api.Error) {
	if fault := cmp.Or(w.c.rejectDeletionInUse(edits), w.rejectTakeover(edits), rejectEmptyReplicas(w, edits)); fault != nil {
		return preview{}, fault
	}
	p := preview{Registration: w.c.engine.Registered(), edits: edits}
	var fresh []registry.Applicant
	for i, edit := range edits {
		if registry.Defines(edit.Key.Kind) != "" {
			a := w.applying(edit)
			if a.Born == 0 {
				a.Born = math.MaxUint64 - uint64(len(edits)-i)
			}
			fresh = append(fresh, a)
		}
	}
	if len(fresh) == 0 {
		return p, nil
	}
	p.Registration = w.c.engine.With(fresh)
	return p, w.fit(p, fresh)
}

// applying returns a Kind, a Target or a Step as an edit would leave it. A new one is born at 0.
func (w *writes) applying(edit Edit) registry.Applicant {
	ref := crdt.Ref(edit.Key)
	o := &lifecycle.Object{Key: edit.Key, ID: "new", Deleted: edit.Kind == EditDelete}
	current, born := api.Fields{}, uint64(0)
	if old, ok := w.c.engine.Live(ref); ok {
		current, o.ID, born = api.Fields(old.Values()), engine.ShortID(old), w.c.engine.BornAt(ref)
	}
	wanted := current.Clone()
	if edit.Kind != EditDelete {
		registry.Apply(wanted, registry.Ops(editsOf(edit, current)))
	}
	o.Fields = w.c.engine.Registered().Kinds[edit.Key.Kind].Kind.Effective(wanted)
	return registry.Applicant{Object: o, Born: born}
}

// fit returns an error if a written object would not fit into the lifecycles, or if existing
// objects prevent a change or deletion.
func (w *writes) fit(p preview, fresh []registry.Applicant) *api.Error {
	for _, a := range fresh {
		key := a.Object.Key
		if a.Object.Deleted {
			if fault := w.removable(p, key); fault != nil {
				return fault
			}
			continue
		}
		if len(w.c.engine.Registered().Kinds[key.Kind].Kind.Validate(a.Object.Fields)) > 0 {
			continue // reported elsewhere, with the place of each problem
		}
		if why := p.Misfits[crdt.Ref(key)]; why != "" {
			return api.Errorf(api.LoopRefused, "%s is not compatible with the lifecycle, so nothing was changed: %s", key, why)
		}
		if registry.Defines(key.Kind) == api.DefinesKind {
			if fault := w.changeable(p, key); fault != nil {
				return fault
			}
		}
	}
	if fault := w.leavesOut(p, fresh); fault != nil {
		return fault
	}
	return w.strands(p)
}

// strands refuses to remove a target that is the goal of existing objects.
func (w *writes) strands(p preview) *api.Error {
	for _, kind := range slices.Sorted(maps.Keys(w.c.engine.Registered().Kinds)) {
		now, next := w.c.engine.Registered().Kinds[kind].Kind.Graph.Goals(), p.Kinds[kind].Kind.Graph
		if next == nil {
			continue
		}
		gone := slices.DeleteFunc(now, func(goal string) bool { return slices.Contains(next.Goals(), goal) })
		if len(gone) == 0 {
			continue
		}
		var left []string
		for _, t := range w.c.engine.Staying(kind) {
			if !p.writes(t.Key) && slices.Contains(gone, t.Fields.String(registry.FieldTarget)) {
				left = append(left, t.Key.String())
			}
		}
		if len(left) > 0 {
			return api.Errorf(api.Invalid, "this would remove the current target (%[2]s) of %[1]s, so nothing was changed; switch them to another target first", engine.Counted(left), listed(gone))
		}
	}
	return nil
}

// leavesOut refuses a change that would exclude another object from the lifecycles, such as a Step
// that requires the changed one.
func (w *writes) leavesOut(p preview, fresh []registry.Applicant) *api.Error {
	for _, ref := range slices.SortedFunc(maps.Keys(p.Misfits), func(a, b crdt.Ref) int { return api.Key(a).Compare(api.Key(b)) }) {
		_, before := w.c.engine.Registered().Misfits[ref]
		written := slices.ContainsFunc(fresh, func(a registry.Applicant) bool { return a.Ref() == ref })
		if !before && !written {
			return api.Errorf(api.LoopRefused, "this would make %s invalid, so nothing was changed: %s", api.Key(ref), p.Misfits[ref])
		}
	}
	return nil
}

// removable refuses to delete a Kind that still has objects.
func (w *writes) removable(p preview, key api.Key) *api.Error {
	if registry.Defines(key.Kind) != api.DefinesKind {
		return nil
	}
	var left []string
	for _, t := range w.c.engine.Staying(api.CustomKind(key.Name)) {
		if !p.deletes(t.Key) {
			left = append(left, t.Key.String())
		}
	}
	if len(left) == 0 {
		return nil
	}
	return api.Errorf(api.Invalid, "%s still has %s; delete them first, then the Kind", key, engine.Counted(left))
}

func (p preview) deletes(key api.Key) bool {
	return slices.ContainsFunc(p.edits, func(e Edit) bool { return e.Key == key && e.Kind == EditDelete })
}

func (p preview) writes(key api.Key) bool {
	return slices.ContainsFunc(p.edits, func(e Edit) bool { return e.Key == key })
}

// changeable refuses a change of a Kind that would make its objects invalid, or remove a step that
// still has to be undone.
func (w *writes) changeable(p preview, key api.Key) *api.Error {
	name := api.CustomKind(key.Name)
	next := p.Kinds[name].Kind
	var bad, first []string
	for _, t := range w.c.engine.Staying(name) {
		if p.writes(t.Key) {
			continue
		}
		o, _ := w.c.replica.State().Object(crdt.Ref(t.Key))
		if problems := next.Validate(api.Fields(o.Values())); len(problems) > 0 {
			bad = append(bad, t.Key.String())
			first = append(first, problems[0].String())
		}
		for step, r := range t.Results {
			old, acts := w.c.engine.Registered().Kinds[name].Kind.Graph.Step(step)
			if _, kept := next.Graph.Step(step); !kept && acts && old.Undo != nil && r.Phase != lifecycle.PhaseNever && r.Phase != lifecycle.PhaseUndone {
				return api.Errorf(api.Invalid, "%s still needs the step %s, because it can't be undone otherwise for %s; keep the step, or delete the objects first", key, step, t.Key)
			}
		}
	}
	if len(bad) == 0 {
		return nil
	}
	return api.Errorf(api.SpecInvalid, "this change to %s would make %s invalid, so nothing was changed; the first problem: %s", key, engine.Counted(bad), first[0])
}
