package peer

import (
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/registry"
)

// Fields of an object's transition: the last goal that it reached, the mode of the current switch, and
// the steps to skip. [registry.FieldTarget] is its goal.
const (
	fieldFrom = "lifecycle.from"
	fieldMode = "lifecycle.mode"
	fieldSkip = "lifecycle.skip"
)

// Switch is the request of an [EditSwitch].
type Switch struct {
	// Target is a goal of the object's lifecycle, or [lifecycle.Deleted].
	Target string
	Mode   lifecycle.Mode
	// Skip lists the steps to skip on the way. It replaces the list of the previous switch.
	Skip []string
	// Cancel cancels the current switch; the object returns to its previous goal.
	Cancel bool

	erase bool // see [Erase]
}

// expand splits a deletion that skips steps or erases data into the deletion and another edit.
func (w *writes) expand(edits []Edit) []Edit {
	if !slices.ContainsFunc(edits, func(e Edit) bool { return e.Kind == EditSwitch }) {
		return edits
	}
	var all []Edit
	for _, edit := range edits {
		_, live := w.c.engine.Live(crdt.Ref(edit.Key))
		if edit.Kind != EditSwitch || edit.Switch.Cancel || edit.Switch.Target != lifecycle.Deleted || !live {
			all = append(all, edit)
			continue
		}
		if len(edit.Switch.Skip) > 0 {
			all = append(all, Edit{Kind: EditPatch, Key: edit.Key, Fields: api.Fields{fieldSkip: api.List(edit.Switch.Skip...)}})
		}
		all = append(all, Edit{Kind: EditDelete, Key: edit.Key})
		if edit.Switch.erase {
			all = append(all, edit)
		}
	}
	return all
}

// prepareSwitch converts a switch to a change of the object's transition, by the rules of
// [lifecycle.Switch].
func (w *writes) prepareSwitch(next preview, edit Edit) (crdt.Change, Outcome, *api.Error) {
	if edit.Switch.erase {
		return w.prepareErasure(edit.Key)
	}

	ch, outcome := crdt.Change{Object: crdt.Ref(edit.Key)}, Outcome{Key: edit.Key, Result: "unchanged"}
	o, ok := w.c.replica.State().Object(ch.Object)
	seen, there := w.c.See(edit.Key)
	if !ok || !there {
		return ch, outcome, api.Errorf(api.NotFound, "%s does not exist; list the existing objects with `peer get`", edit.Key)
	}
	current := api.Fields(o.Values())
	ch.Incarnation, ch.Parents = o.ID(), o.Heads()
	outcome.ID, outcome.Rev = engine.ShortID(o), o.Number()
	kind := next.Kinds[edit.Key.Kind].Kind
	to, fault := w.nextTransition(kind, edit, transitionOf(seen, current), seen.Eval.Verdict == lifecycle.Converged)
	if fault != nil {
		return ch, outcome, fault
	}
	wanted := current.Clone()
	to.write(next, edit.Key.Kind, wanted)
	if _, skips := next.Catalog.FieldOf(edit.Key.Kind, fieldSkip); skips || len(edit.Switch.Skip) > 0 {
		setOr(wanted, fieldSkip, api.List(edit.Switch.Skip...), len(edit.Switch.Skip) > 0)
	}
	edits := api.Diff(current, wanted)
	if err := w.check(kind, edit.Key, current, edits); err != nil {
		return ch, outcome, err
	}
	if ch.Ops = registry.Ops(edits); len(ch.Ops) > 0 {
		outcome.Result = "changed"
	}
	return ch, outcome, nil
}

// transition is a switch as stored in an object's fields.
type transition struct{ lifecycle.Transition }

func transitionOf(seen engine.Seen, current api.Fields) transition {
	mode, err := lifecycle.ParseMode(current.String(fieldMode))
	if err != nil {
		mode = lifecycle.ModeReplace
	}
	return transition{lifecycle.Transition{Goal: seen.Eval.Goal, From: current.String(fieldFrom), Mode: mode}}
}

// nextTransition returns the transition after a switch, or the reason why the switch is refused.
func (w *writes) nextTransition(kind registry.Compiled, edit Edit, now transition, reached bool) (transition, *api.Error) {
	if edit.Switch.Cancel {
		next, outcome := lifecycle.Cancel(now.Transition, reached)
		if outcome == lifecycle.OutcomeRefused {
			return now, api.Errorf(api.SwitchRefused, "%s is being deleted, which can't be cancelled; create it again when it is gone", edit.Key)
		}
		return transition{next}, nil
	}
	goal := edit.Switch.Target
	if goals := kind.Graph.Goals(); goal != lifecycle.Deleted && !slices.Contains(goals, goal) {
		return now, api.Errorf(api.SpecInvalid, "%s has no target %q; its targets are %s", edit.Key, goal, listed(append(goals, lifecycle.Deleted)))
	}
	next, outcome := lifecycle.Switch(now.Transition, reached, goal, edit.Switch.Mode)
	if outcome == lifecycle.OutcomeRefused {
		return now, &api.Error{Code: api.SwitchRefused, Message: lifecycle.Refusal(edit.Key, now.Transition, goal)}
	}
	return transition{next}, nil
}

// write stores the transition in an object's fields. It omits default values, so an object that was
// only ever ready has none of these fields.
func (t transition) write(next preview, kind string, f api.Fields) {
	if t.Goal == lifecycle.Deleted {
		return // not a field, but the end of the incarnation
	}
	setOr(f, registry.FieldTarget, api.Str(t.Goal), t.Goal != defaultGoal(next.Kinds[kind].Kind))
	if _, ok := next.Catalog.FieldOf(kind, fieldMode); ok {
		setOr(f, fieldMode, api.Str(string(t.Mode)), t.Mode == lifecycle.ModeIrreversible)
		setOr(f, fieldFrom, api.Str(t.From), t.From != "" && t.From != t.Goal)
	}
}

func defaultGoal(kind registry.Compiled) string { return kind.Goal(kind.Effective(api.Fields{})) }

// setOr sets a field if set is true, and removes it otherwise.
func setOr(f api.Fields, path, value string, set bool) {
	if set {
		f[path] = value
	} else {
		delete(f, path)
	}
}

// plainSwitch applies the rules of switches to a patch that writes the target as a field.
func (w *writes) plainSwitch(next preview, edit Edit, current api.Fields) (Edit, *api.Error) {
	_, set := edit.Fields[registry.FieldTarget]
	unset := slices.Contains(edit.Unset, registry.FieldTarget)
	if edit.Kind != EditPatch || !set && !unset {
		return edit, nil
	}
	seen, there := w.c.See(edit.Key)
	if !there {
		return edit, nil
	}
	goal := edit.Fields.String(registry.FieldTarget)
	if unset {
		goal = defaultGoal(next.Kinds[edit.Key.Kind].Kind)
	}
	edit.Switch = Switch{Target: goal, Mode: lifecycle.ModeReplace}
	to, fault := w.nextTransition(next.Kinds[edit.Key.Kind].Kind, edit, transitionOf(seen, current), seen.Eval.Verdict == lifecycle.Converged)
	if fault != nil {
		return edit, fault
	}
	f := current.Clone()
	to.write(next, edit.Key.Kind, f)
	edit.Fields = edit.Fields.Clone()
	for _, path := range []string{fieldFrom, fieldMode} {
		if v, ok := f[path]; ok {
			edit.Fields[path] = v
		} else if current.Has(path) {
			edit.Unset = append(edit.Unset[:len(edit.Unset):len(edit.Unset)], path)
		}
	}
	return edit, nil
}

func listed(words []string) string {
	if last := len(words) - 1; last > 0 {
		return strings.Join(words[:last], ", ") + " and " + words[last]
	}
	return strings.Join(words, "")
}
