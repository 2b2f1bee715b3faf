package finding

import (
	"cmp"
	"strings"

	"starling.dev/starling/api"
)

// Problem is one thing that is wrong in the cluster, however many pods and machines show it. It is a finding, or the cause that
// holds up an object. Its Object is never a pod of a deployment or job, but that workload.
type Problem struct {
	Finding
	// Affected lists the pods that show the problem or, for a machine that is silent or lacks a majority, the objects that wait for it.
	// It is sorted.
	Affected []api.Key
	// Witnesses lists the machines that observe the problem, that of the finding first. It has "" if the replicated state shows it.
	Witnesses []string
}

// ID identifies a problem on every machine, for as long as it lasts.
func (p Problem) ID() string { return ProblemID(p.Object, p.Code, p.Check) }

// ProblemID returns the [Problem.ID] of the findings with an object, a code and a check.
func ProblemID(object api.Key, code, check string) string {
	return strings.TrimSuffix(object.String()+":"+code+":"+check, ":")
}

// CauseID returns the ID of the problem's deepest cause. That may be its own, and always is for a notice or a member's claim.
func (p Problem) CauseID() string {
	if p.Severity < Warning || p.IsReported() {
		return p.ID()
	}
	return cmp.Or(p.Root.ID, p.ID())
}
