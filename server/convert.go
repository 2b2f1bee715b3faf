package server

import (
	"cmp"
	"fmt"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

// objectTo converts a peer's view of an object to the wire format.
func objectTo(s engine.Seen) *apiv1.Object {
	o := &apiv1.Object{
		Key: keyTo(s.Object.Key), Id: s.Object.ID, Status: s.Object.Status(), Verdict: string(s.Eval.Verdict), Phase: phase(s),
		Deleting: s.Object.Deleted,
	}
	if s.Folded == nil {
		return o
	}
	o.Rev, o.Fields, o.Creator = s.Folded.Current(), s.Folded.Values(), s.Folded.Creator()
	if revs := s.Folded.Revs(); len(revs) > 0 {
		o.CreatedMs = crdt.Millis(revs[0].HLC)
	}
	for _, c := range s.Folded.Conflicts() {
		o.Conflicts = append(o.Conflicts, conflictTo(s.Folded, c))
	}
	if len(s.Invalid) > 0 {
		c := &apiv1.Conflict{Path: "spec"}
		for _, p := range s.Invalid {
			c.Sides = append(c.Sides, "the merged spec is invalid and is not used: "+p.String())
		}
		o.Conflicts = append(o.Conflicts, c)
	}
	for _, l := range s.Folded.Losers() {
		o.Conflicts = append(o.Conflicts, &apiv1.Conflict{
			Path: "name",
			Sides: []string{fmt.Sprintf(
				"%s also created this object, as %s, which is ignored. The next apply, edit or rollback confirms the current one; a deletion deletes both",
				l.Creator, l.ID)},
		})
	}
	return o
}

func conflictTo(o *crdt.Object, c crdt.Conflict) *apiv1.Conflict {
	out := &apiv1.Conflict{Path: c.Path}
	for _, side := range c.Sides {
		value := side.Value
		value = cmp.Or(value, "(removed)")
		out.Sides = append(out.Sides, fmt.Sprintf("%s by %s (revision %s)", value, side.Author, o.RevName(side.Change)))
	}
	return out
}

// phase summarizes an object's state in one or two words, for lists.
func phase(s engine.Seen) string {
	e := s.Eval
	switch {
	case e.Silent != "":
		return "machine silent"
	case s.Object.Deleted:
		return "deleting"
	case e.Verdict == lifecycle.Converged:
		return reached(s)
	case s.Kind.Table.IsMachine && e.Goal == api.TargetDrained:
		return "draining"
	}
	for _, st := range e.Steps {
		switch st.State {
		case lifecycle.StateRetrying:
			return st.Step + " failed"
		case lifecycle.StateBlocked:
			if st.Code == api.ContainerExited {
				_, code := pod.FailedExit(s.Object.Status())
				return fmt.Sprintf("ended with %d", code)
			}
			return cmp.Or(map[string]string{api.JobFailed: "failed", api.RolledBack: "rolled back"}[st.Code], st.Step+" blocked")
		}
	}
	for _, st := range e.Steps {
		switch st.State {
		case lifecycle.StateRunning, lifecycle.StateReady, lifecycle.StateUndoing:
			return cmp.Or(map[string]string{api.TargetReady: "not ready"}[st.Step], st.Step)
		}
	}
	return string(e.Verdict)
}

func reached(s engine.Seen) string {
	if _, code := pod.FailedExit(s.Object.Results["container"].Outputs); code != 0 {
		return fmt.Sprintf("ended with %d", code)
	}
	if job.Completed(s.Object) {
		return "completed"
	}
	if s.Kind.Table.HasContainers && s.Eval.Goal != api.TargetStopped && s.Object.Status()["status.running"] == "false" {
		return "completed"
	}
	return s.Eval.Goal
}

func stateTo(s engine.Seen) *apiv1.ObjectState {
	out := &apiv1.ObjectState{Object: objectTo(s), Goal: s.Eval.Goal, Gone: s.Eval.Gone}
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
		SinceMs: millis(st.Since), UntilMs: millis(st.Until), Code: st.Code, Message: st.Message,
		Attempt: st.Result.Attempt, Failures: uint32(st.Result.Failures),
		QueuedMs: millis(st.Result.Queued), StartedMs: millis(st.Result.Started), FinishedMs: millis(st.Result.Finished),
		Requires: g.RequiresOf(st.Step), Dirty: st.Dirty,
	}
}

func millis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}
