package present

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

// Object converts a peer's view of an object to the wire format.
// If there are paths, it keeps only the fields at or below them.
func Object(s engine.Seen, paths ...string) *apiv1.Object {
	o := &apiv1.Object{
		Key: rpc.KeyTo(s.Object.Key), Id: s.Object.ID, Status: api.Fields{}, Verdict: string(s.Eval.Verdict),
		Phase: explain.Phase(s), Deleting: s.Object.Deleted,
	}
	for _, r := range s.Object.Results {
		copyFields(o.Status, r.Outputs, paths)
	}
	if s.Folded == nil {
		return o
	}
	o.Rev, o.Fields, o.Creator = s.Folded.Current(), s.Folded.Values(), s.Folded.Creator()
	if all := o.Fields; len(paths) > 0 {
		o.Fields = api.Fields{}
		copyFields(o.Fields, all, paths)
	}
	o.CreatedMs = crdt.Millis(s.Folded.Began())
	for _, c := range explain.Conflicts(s) {
		o.Conflicts = append(o.Conflicts, &apiv1.Conflict{Path: c.Path, Sides: c.Sides})
	}
	return o
}

// copyFields copies the fields at or below some paths, or all if there are no paths.
func copyFields(to, from api.Fields, paths []string) {
	for field, value := range from { // the order has no effect
		if len(paths) == 0 || slices.ContainsFunc(paths, func(path string) bool { return field == path || api.Below(field, path) }) {
			to[field] = value
		}
	}
}

// State returns an object with the state of each of its steps.
func State(s engine.Seen) *apiv1.ObjectState {
	out := &apiv1.ObjectState{Object: Object(s), Goal: s.Eval.Goal, Gone: s.Eval.Gone}
	for _, st := range s.Eval.Steps {
		if !s.Kind.Graph.Concerns(s.Object, st.Step) {
			continue
		}
		out.Steps = append(out.Steps, stepTo(s.Kind.Graph, st))
	}
	return out
}

func stepTo(g *lifecycle.Graph, st lifecycle.StepState) *apiv1.StepStatus {
	return &apiv1.StepStatus{
		Step: st.Step, Loop: st.Loop, Target: st.Target, State: string(st.State), Machine: st.Machine, WaitsFor: st.For,
		SinceMs: rpc.Millis(st.Since), UntilMs: rpc.Millis(st.Until), Code: st.Code, Message: st.Message,
		Attempt: st.Result.Attempt, Failures: uint32(st.Result.Failures),
		QueuedMs: rpc.Millis(st.Result.Queued), StartedMs: rpc.Millis(st.Result.Started), FinishedMs: rpc.Millis(st.Result.Finished),
		Requires: g.RequiresOf(st.Step), Dirty: st.Dirty,
	}
}
