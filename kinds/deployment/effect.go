package deployment

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/backend"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// recentEdit is how long after an edit its rollback is offered for a rollout that fails.
const recentEdit = time.Hour

// effect implements [lifecycle.Explainer.Effect].
func effect(s *lifecycle.Scene, of lifecycle.Subject, cause finding.Finding) finding.Finding {
	if cause.Code == api.RolledBack && cause.Object == of.Object.Key {
		return afterRollback(of.Object, cause)
	}

	key, pods := of.Object.Key, backend.Children(s, of.Object.Key)
	serving := pods.Serving(s)
	if len(serving) == 0 || of.Eval.Goal == api.TargetStopped {
		return cause
	}

	cause.Severity = finding.Warning
	newest := slices.Sorted(slices.Values(newestPods(pods)))
	isUpdated := func(o *lifecycle.Object) bool {
		seen, _ := s.See(o.Key)
		_, isNewest := slices.BinarySearch(newest, o.Key.String())
		isMoving := pod.Vacates(seen.Object) != "" // it serves from its old machine, with the same spec
		return isNewest && (isMoving || !pod.Entry(seen.Object, seen.Graph).Outdated)
	}
	if slices.ContainsFunc(serving, isUpdated) {
		cause.Root.Effect = fmt.Sprintf("%d of %d pods serve", len(serving), len(pods))
		return cause
	}

	cause.Root.Effect = fmt.Sprintf("the %d old pods still serve", len(serving))
	if len(serving) == 1 {
		cause.Root.Effect = "the old pod still serves"
	}
	if _, edited := s.Edited(key, "spec"); s.Now.Sub(edited) < recentEdit && cause.Code != api.MachineSilent {
		undo := finding.Run("Undo the edit with %s, or fix the cause. ", "peer rollback "+key.String())
		cause.Remedy = finding.Remedy{Text: undo.Text + cause.Remedy.Text, Command: undo.Command}
	}
	return cause
}

// afterRollback puts the failure of a revision before the rollback, which the step's message begins with.
func afterRollback(o *lifecycle.Object, cause finding.Finding) finding.Finding {
	result := o.Results[StepPods]
	failure := statusOf(o).Trial().Failure()
	rollback, _, _ := strings.Cut(result.Message, ": ")
	if name, message, _ := strings.Cut(failure, ": "); strings.HasPrefix(name, "pod/") { // that pod is gone
		failure = message
	}

	cause.Root.Text, cause.Root.Effect = fmt.Sprintf("%s: %s\n%s", o.Key, failure, rollback), "it was rolled back"
	return cause
}
