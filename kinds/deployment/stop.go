package deployment

import (
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/digests"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/lifecycle"
)

// A deployment that is stopped during a rollout, or after a failed one, remembers its trial. Its start would otherwise give all pods the
// revision on trial. A new revision during the stop ends that: a person may stop a deployment to keep two revisions apart, and after a
// rollback with data, only the restored revision may run.

// fieldSuspended marks the outputs of a trial that a stop has kept.
const fieldSuspended = "status.loops." + LoopDeployment + ".suspended"

// keptOverStop implements [lifecycle.Step.Keep].
func keptOverStop(out lifecycle.Outputs) lifecycle.Outputs {
	trial := out.Sub("status.trial")
	isRollingOut := trial.Int("passed") > 0 && !proven(trial)
	if !isRollingOut && !trial.Has("failure") {
		return only(out, maintenance.FieldTies)
	}

	images := digests.Path(LoopDeployment)
	kept := only(out, maintenance.FieldTies, "status.newest", "status.trial", fieldFailed, fieldProofs, fieldExempt, images)
	delete(kept, "status.trial.deadline") // the next pods get their own time
	kept[fieldSuspended] = "true"
	return kept
}

// unlessSuperseded returns the outputs without a suspended trial, if the deployment has got another revision since its stop.
func unlessSuperseded(out lifecycle.Outputs, newest int64) lifecycle.Outputs {
	if out.Has(fieldSuspended) && out.Int("status.newest") != newest {
		return only(out, maintenance.FieldTies)
	}
	return out
}

// withoutSupersededTrial applies [unlessSuperseded] to a deployment.
func withoutSupersededTrial(o *lifecycle.Object) *lifecycle.Object {
	result := o.Results[StepPods]
	if !result.Outputs.Has(fieldSuspended) {
		return o
	}

	result.Outputs = unlessSuperseded(result.Outputs, int64(o.Revisions.Newest))
	fresh := *o
	fresh.Results = maps.Clone(o.Results)
	fresh.Results[StepPods] = result
	return &fresh
}

// only returns the outputs at or below some paths.
func only(out lifecycle.Outputs, paths ...string) lifecycle.Outputs {
	selected := out.Clone()
	maps.DeleteFunc(selected, func(path, _ string) bool {
		return !slices.ContainsFunc(paths, func(wanted string) bool { return path == wanted || api.Below(path, wanted) })
	})
	return selected
}
