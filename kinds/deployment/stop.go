package deployment

import (
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/digests"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/lifecycle"
)

// keptOverStop implements [lifecycle.Step.Keep]. A deployment at rest starts afresh, so a person can stop it to keep two revisions
// apart. One whose trial has failed or has not ended remembers that, or its start would give all pods the revision on trial.
func keptOverStop(out lifecycle.Outputs) lifecycle.Outputs {
	groups := []string{maintenance.FieldTies}
	trial := out.Sub("status.trial")
	if trial.Has("failure") || (trial.Int("passed") > 0 && !proven(trial)) {
		groups = append(groups, "status.newest", "status.trial", fieldFailed, fieldProofs, fieldExempt, digests.Path(LoopDeployment))
	}

	kept := out.Clone()
	maps.DeleteFunc(kept, func(path, _ string) bool {
		return !slices.ContainsFunc(groups, func(group string) bool { return path == group || api.Below(path, group) })
	})
	delete(kept, "status.trial.deadline") // the next pods get their own time
	return kept
}
