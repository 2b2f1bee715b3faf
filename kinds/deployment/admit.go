package deployment

import (
	"fmt"

	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/lifecycle"
)

// warn implements [lifecycle.Admission.Warn].
func warn(d *lifecycle.Draft, r lifecycle.Edited) []string {
	return append(changedReplicas(d, r), followsNothing(r)...)
}

// changedReplicas warns if scaling has no effect, or changes which volumes are behind a name.
func changedReplicas(_ *lifecycle.Draft, r lifecycle.Edited) []string {
	before, after := fields.DeploymentSpec(r.Before), fields.DeploymentSpec(r.After)
	if fields.DeploymentSpec(r.Given).HasReplicas() && after.Scale().HasMax() && !r.Whole && !r.Undo {
		return []string{fmt.Sprintf("%s: spec.scale determines the number of pods, so this has no effect; change its min and max with "+
			"`peer edit %s`", r.Key, r.Key)}
	}

	from, to := before.Replicas(), after.Replicas()
	if !after.HasReplicas() {
		to = 1
	}
	if from == 0 || to == 0 || before.Pod().Volumes().Len() == 0 || after.Pod().Volumes().Len() == 0 {
		return nil
	}

	switch {
	case to > from && !after.Replicates():
		return []string{fmt.Sprintf("%s: each added pod has volumes of its own, which are empty when they are new, and answers under "+
			"the same name; unless the program replicates its data, clients will see different data", r.Key)}
	case to < from:
		return []string{fmt.Sprintf("%s: the volumes of the removed pods are kept, but no pod serves their data", r.Key)}
	}
	return nil
}
