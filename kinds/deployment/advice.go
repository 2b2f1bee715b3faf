package deployment

import (
	"time"

	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/pod/podset"
	"starling.dev/starling/lifecycle"
)

// adviceLasts is how long advice may wait for the step. An executor that returns after a while must not act on its old advice.
const adviceLasts = 15 * time.Second

// Advice is the conclusion of a deployment's executor from measurements. It names the state that it was made for, and counts only
// while that lasts.
type Advice struct {
	At time.Time
	// Replicas should replace From, because of Figure. It is 0 if the number should stay.
	From, Replicas int64
	Figure         string
	// Failure says why the trial with the identity Trial has failed. It is empty unless it has.
	Trial, Failure string
}

// Advisor is the part of the core's view that has conclusions from measurements.
type Advisor interface {
	// Advice returns the last advice for the deployment with an identity.
	Advice(id string) Advice
}

// adviceFor returns the current advice for a deployment, or the zero value.
func adviceFor(v lifecycle.View, id string) Advice {
	source, ok := v.(Advisor)
	if !ok {
		return Advice{}
	}

	advice := source.Advice(id)
	if advice.At.IsZero() || v.Now().Sub(advice.At).Abs() > adviceLasts {
		return Advice{}
	}
	if Isolated(v.Cluster()) { // when it returns, its result could roll back or remove the pods of the others
		advice.Failure, advice.Replicas = "", max(advice.Replicas, advice.From)
	}
	return advice
}

// Trial identifies the trial of a revision.
type Trial struct {
	ID                 string
	Revision, Previous int64
}

// RunsPrevious reports whether a pod has the revision to which its deployment would return. It may name an earlier one with the same
// template, if a person has undone an edit that never reached it.
func RunsPrevious(o, pod *lifecycle.Object) bool {
	type withoutPods struct { // this is called for each of them
		Revisions revisions `path:"revisions"`
	}
	r := codec.Decode[withoutPods](o.Derived).Revisions
	return parentOf(pod).Revision() == r.Previous || hashOf(pod.Fields) == hashOf(r.PreviousSpec)
}

// Isolated reports whether this machine may be cut off from the others. Advice then removes no pods, and ends no trial.
func Isolated(c lifecycle.Cluster) bool { return podset.Isolated(c) }

// TrialByErrors returns the trial of a deployment, and whether failed requests can end it now.
func TrialByErrors(o *lifecycle.Object, now time.Time) (Trial, bool) {
	if !fields.DeploymentSpec(o.Fields).RollbackOnErrors() || fields.DeploymentLifecycle(o.Fields).Paused() {
		return Trial{}, false
	}

	last := codec.Decode[status](o.Results[StepPods].Outputs)
	isOver := last.Trial.failed() || last.Trial.ValuesOnly || last.Trial.pastProbation(now)
	if isOver || last.Previous == 0 || last.Updated.Value == 0 {
		return Trial{}, false
	}
	return Trial{ID: string(last.Trial.ID), Revision: last.Newest, Previous: last.Previous}, true
}
