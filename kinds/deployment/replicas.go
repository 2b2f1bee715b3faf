package deployment

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/lifecycle"
)

// FieldReplicates is the field by which a spec says that its pods may begin with empty volumes beside others that have data.
const FieldReplicates = "spec.replicates"

// CheckReplicas refuses an edit of a deployment that would put a pod with an empty volume behind the name of another one. It accepts
// the edits of other kinds. beginsEmpty reports whether the change set creates a volume without data.
func CheckReplicas(e lifecycle.Edited, beginsEmpty func(volume api.Key) bool) *api.Error {
	before, after := fields.DeploymentSpec(e.Before), fields.DeploymentSpec(e.After)
	if e.Key.Kind != table.Name || after.Pod().Volumes().Len() == 0 || after.Replicates() {
		return nil
	}

	hasReplicas := before.Replicas() > 1 || before.HasScaling() || before.Scale().HasMax()
	isCopied := e.Before == nil && e.After.Has(fork.WorkloadMark) // its source has the replicas
	if (hasReplicas && before.Pod().Volumes().Len() > 0) || isCopied {
		return nil
	}

	isEmptyReplica := func(n lifecycle.Need) bool { return n.Slot > 0 && n.Fields != nil && beginsEmpty(n.Key) }
	if !after.HasScaling() && !slices.ContainsFunc(volumes(e.Key, e.After), isEmptyReplica) {
		return nil
	}
	return api.Errorf(api.Invalid, "%s: an added pod would answer under the same name with empty volumes of its own, so clients would "+
		"see different data; nothing was changed. If the program replicates its data, or its pods need none of each other's, write "+
		"replicates: true in the spec, or x-replicates: true in Compose. To share files, mount a Volume by its name", e.Key)
}
