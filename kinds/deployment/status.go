package deployment

import (
	"time"

	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/internal/digests"
	"starling.dev/starling/lifecycle"
)

// status is the outputs of the step pods. People read it, and it is all that one decision remembers for the next.
type status struct {
	// Replicas is the desired number of pods. Ready of them serve, and Updated have the newest template. A stopped deployment has none.
	Replicas codec.Optional[int] `path:"status.replicas"`
	Ready    codec.Optional[int] `path:"status.ready"`
	Updated  codec.Optional[int] `path:"status.updated"`
	// Newest and Previous are the [revisions] that the decision was made for.
	Newest   int64 `path:"status.newest"`
	Previous int64 `path:"status.previous"`
	// Slots has the first [listed] pods.
	Slots map[int]slotStatus `path:"status.slots"`
	Trial trial              `path:"status.trial"`

	// Digests are the images that each revision has run.
	Digests digests.Stored `path:"status.loops.deployment.digests"`

	Scale scaleStatus `path:"status.loops.deployment.scale"`
	// Verdict is the last rollback for failed requests.
	Verdict verdict `path:"status.loops.deployment.verdict"`
	// FailedAt is when the trial failed.
	FailedAt time.Time `path:"status.loops.deployment.failed"`
	// HaltedFor is the ID of the restore for which all pods have stopped. The volumes wait for it.
	HaltedFor string `path:"status.loops.deployment.halted"`

	// Turns has the displacement for which each slot's pod may move. The pods wait for it.
	Turns map[int]string `path:"status.loops.deployment.turns"`
	// Ties has the slots whose pods are tied to each machine. A stop deletes the pods, and later ones return there.
	Ties map[string][]string `path:"status.loops.deployment.ties"`
	// StuckSince is since when displaced pods have waited for others that fail.
	StuckSince time.Time `path:"status.loops.deployment.stuck"`

	// Next names the pods that are about to be edited. Services already prefer the others.
	Next []string `path:"status.loops.deployment.next"`
	// Proofs are the proven templates that pods have, or may get.
	Proofs codec.Optional[proofs] `path:"status.loops.deployment.proofs"`
	// Suspended is true from a stop to the next decision; see [keptOverStop].
	Suspended bool `path:"status.loops.deployment.suspended"`
}

// listed is the number of slots in the status. A result is written whole, and its size is limited.
const listed = 32

// slotStatus is a pod in the status.
type slotStatus struct {
	Pod   string `path:"pod"`
	Ready bool   `path:"ready,always"`
	// Wanted is the revision that it should run. Running is the last one that it was seen to run, or 0.
	Wanted  int64 `path:"wanted,always"`
	Running int64 `path:"running"`
}

// trial is how the newest revision does with its current configs.
type trial struct {
	ID trialID `path:"id"`
	// ValuesOnly is true if the revision has passed before, so that only new values of configs and secrets are on trial.
	ValuesOnly bool `path:"proven"`
	// Complete is when all pods first worked with the revision. The trial ends a [Probation] later.
	Complete time.Time `path:"complete"`
	// Deadline is set while a pod fails. The trial fails unless the pod in Slot works by then. Without it, Slot means nothing.
	Deadline time.Time           `path:"deadline"`
	Slot     codec.Optional[int] `path:"slot"`
	// Failure is why the trial has failed, or "".
	Failure string `path:"failure"`

	// Passed is the last earlier revision that passed its trial, and Rejected the last one that failed. Both may be 0.
	Passed   int64 `path:"passed,always"`
	Rejected int64 `path:"rejected,always"`

	// Pins are the versions of the configs on trial, and PassedPins those of the last trial that passed.
	Pins       []string `path:"pins"`
	PassedPins []string `path:"passedPins"`
	// WorkingPins are the versions of the configs and secrets with which all pods last worked.
	WorkingPins codec.Optional[[]string] `path:"workingPins"`
}

func (t trial) failed() bool { return t.Failure != "" }

// succeeded reports whether all pods have worked with the revision and its current values.
func (t trial) succeeded() bool { return !t.Complete.IsZero() && !t.failed() }

// revisionPassed reports whether all pods have worked with the revision, with these values or earlier ones.
func (t trial) revisionPassed() bool { return t.succeeded() || t.ValuesOnly }

// pastProbation reports whether all pods first worked long enough ago.
func (t trial) pastProbation(now time.Time) bool {
	return !t.Complete.IsZero() && now.Sub(t.Complete).Abs() > Probation
}

// passedBefore returns the last revision before a given one that has passed its trial, or 0.
func (s status) passedBefore(newest int64) int64 {
	if s.Newest < newest && s.Trial.revisionPassed() {
		return s.Newest
	}
	return s.Trial.Passed
}

// scaleStatus is zero unless the deployment has spec.scale.
type scaleStatus struct {
	// Replicas is the number of pods that has been set. The pods follow once it is in the log.
	Replicas int64 `path:"replicas"`
	// SlotsUsed is the number of slots up to the last one that has a pod.
	SlotsUsed codec.Optional[int] `path:"slots"`
	// Last is the last change of Replicas.
	Last scaleEvent
}

// scaleEvent is a change in the number of pods.
type scaleEvent struct {
	From   int64     `path:"from,always"`
	At     time.Time `path:"at"`
	Figure string    `path:"figure,always"`
}

// verdict says when and why a revision was rolled back for failed requests.
type verdict struct {
	At     time.Time `path:"at"`
	Reason string    `path:"reason"`
}

// statusOf returns a view of a deployment's status, for code that needs only a field or two of it.
func statusOf(o *lifecycle.Object) fields.DeploymentStatus {
	return fields.DeploymentStatus(o.Results[StepPods].Outputs)
}
