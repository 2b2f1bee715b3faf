package present

import (
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer/engine"
)

// stateOf returns an object's state in plain words, without the names of steps. Its summary must have its pods, and
// podFails says whether one of them is in trouble.
func stateOf(s engine.Seen, sum *apiv1.Summary, podFails bool) string {
	phase := sum.GetObject().GetPhase()
	namesStep := slices.ContainsFunc(s.Eval.Steps, func(st lifecycle.StepState) bool { return strings.HasPrefix(phase+" ", st.Step+" ") })
	switch {
	case s.Object.Deleted || s.Eval.Silent != "":
		return phase
	case s.Eval.Verdict == lifecycle.Converged:
		return convergedState(s, sum)
	case !namesStep && s.Eval.Verdict != lifecycle.Progressing: // the kind has its own words, such as "rolled back"
		return phase
	case s.Kind.Table.IsWorkload():
		return unsettledState(s, sum, podFails)
	case namesStep && s.Eval.Verdict == lifecycle.Progressing:
		return string(s.Eval.Verdict)
	}
	return phase
}

func convergedState(s engine.Seen, sum *apiv1.Summary) string {
	state, kind := sum.GetObject().GetPhase(), s.Kind.Table
	isAwake := func(g *apiv1.PodGroup) bool { return g.GetPhase() != "asleep" }
	switch {
	case kind.RunsToEnd && s.Object.Status().String("status.last") == "running":
		state = "running"
	case kind.RunsToEnd && s.Object.Fields.Has("spec.schedule"):
		state = "scheduled"
	case kind.RunsToEnd || kind.Children == "": // the other cases are for deployments
	case sum.GetWanted() == 0:
		state = api.TargetStopped
	case len(sum.GetPods()) > 0 && !slices.ContainsFunc(sum.GetPods(), isAwake):
		state = "asleep"
	case s.Object.Fields.Bool("lifecycle.paused"):
		state = "paused"
	}

	switch severity := sum.GetSeverity(); {
	case severity == finding.Critical.String() && kind.RunsToEnd:
		return "failing"
	case severity == finding.Critical.String():
		return "not serving"
	case severity == finding.Warning.String():
		return state + " with warning"
	}
	return state
}

// unsettledState returns the state of an app that has not converged.
func unsettledState(s engine.Seen, sum *apiv1.Summary, podFails bool) string {
	isTroubled := s.Eval.Verdict != lifecycle.Progressing || podFails
	switch {
	case s.Eval.Goal == api.TargetStopped:
		return "stopping"
	case isTroubled && sum.GetReady() > 0 && !s.Kind.Table.RunsToEnd:
		return "degraded"
	case s.Eval.Verdict == lifecycle.Blocked:
		return "blocked"
	case isTroubled:
		return "failing"
	case s.Kind.Table.RunsToEnd:
		return "running"
	case sum.GetReady() > 0 && sum.GetObject().GetRev() != "1":
		return "updating"
	}
	return "starting"
}

// stateOfPods returns one state for the many single pods of a namespace.
func stateOfPods(sum *apiv1.Summary, podFails bool) string {
	switch {
	case podFails:
		return "degraded"
	case sum.GetWanted() == 0:
		return api.TargetStopped
	case sum.GetReady() < sum.GetWanted():
		return "starting"
	}
	return api.TargetReady
}

// inTrouble reports whether a pod is blocked or fails. A step that keeps failing counts during its next attempt too.
func inTrouble(s engine.Seen) bool {
	if s.Eval.Verdict != lifecycle.Progressing {
		return s.Eval.Verdict != lifecycle.Converged
	}
	return slices.ContainsFunc(s.Eval.Steps, func(st lifecycle.StepState) bool {
		return (st.State == lifecycle.StateRunning || st.State == lifecycle.StateReady) && st.Result.Failures > 1
	})
}

// isReady reports whether a pod runs and has passed its probes, on a machine that answers.
func isReady(s engine.Seen) bool {
	if running, _ := s.Object.Field("status.running"); running != "true" || s.Object.Deleted || s.Eval.Silent != "" {
		return false
	}
	if s.Eval.Verdict == lifecycle.Converged {
		return true
	}

	entry := pod.Entry(s.Object, s.Kind.Graph)
	return entry.Serving || entry.Outdated
}
