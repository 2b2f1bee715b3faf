package engine

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/turn"
)

// A pod waits until its predecessor on a volume has stopped. Its steps see only results, and those don't show every container:
// a pod may have lost its name, or was deleted before its start had a result. This machine's effects show these strays.

// undoTopic is woken whenever an undo has ended on this machine.
const undoTopic = "undo"

// awaitStrays reports whether a step must wait, since it has yet to be undone for a stray that has one of the same volumes.
// If that undo has failed, it records why the step is blocked.
func (e *runner) awaitStrays(t *tracked, run lifecycle.Run, v *view) bool {
	volumes := run.Inputs.Fields.Keys("status.volumes")
	if run.Undo || len(volumes) == 0 || e.effects.has(run.Inputs.ID, run.Step.Name) { // a restart adds no writer
		return false
	}

	for _, id := range turn.SortedKeys(e.effects.byID) {
		ef := e.effects.byID[id][run.Step.Name]
		isUsed := func(volume string) bool { return ef.Inputs.Fields.Has(api.Child("status.volumes", volume)) }
		if ef.Ref.Namespace != t.ref.Namespace || !slices.ContainsFunc(volumes, isUsed) || !isStray(e.table, ef, run.Step.Name) {
			continue
		}

		v.topics = append(v.topics, undoTopic)
		if stray := e.table.objects[ef.Ref]; stray != nil && stray.tries[run.Step.Name+strayTry] != nil {
			message := fmt.Sprintf("an earlier %s has one of its volumes, and %s fails to stop it; check containerd there",
				api.Key(ef.Ref), e.turn.Self.Name)
			blocked := &lifecycle.Error{Code: api.StepFailed, Wait: true, Message: message}
			e.recorder.write(t, run.Step, e.recorder.outcome(t, run.Step, run.Reads, nil, blocked))
		}
		return true
	}
	return false
}

// isStray reports whether an effect must be undone, and no result shows it to other objects. A person may skip that undo.
func isStray(table *table, ef effect, step string) bool {
	life := table.life(ef.Ref, ef.Inputs.ID)
	if life != nil && slices.Contains(api.Fields(life.Values()).Strings("lifecycle.skip"), step) {
		return false
	}

	holder := table.objects[ef.Ref]
	if holder == nil || holder.snap() == nil || holder.snap().ID != ef.Inputs.ID {
		return true
	}
	r := holder.snap().Results[step]
	return holder.snap().Deleted && (r.Executor != table.turn.Self.Name || r.Phase == lifecycle.PhaseUndone)
}
