package projects

import (
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// This file says why a workload does not run its revision yet.

// finalFailure returns the failure that the workload has recorded, and that nothing retries, or "".
func (w workload) finalFailure() string {
	for _, s := range w.Eval.Steps {
		if s.State == lifecycle.StateBlocked && !s.Dirty && (api.Final(s.Code) || s.Code == api.ContainerExited) {
			return s.Message
		}
	}
	return ""
}

// trouble returns the failed step with the most failures among the pods that have the revision and answer, or else that of the workload.
// It is zero if none has failed. A pod of a job that has ended does not count, since the job's own state says if that matters.
func (w workload) trouble() (worst lifecycle.StepState) {
	if !w.Kind.Table.HasContainers {
		worst = w.Eval.Trouble()
	}
	for _, p := range w.pods {
		counts := p.isChangedSince(w.since) && !p.isSilent() && !(w.isJob() && p.hasEnded())
		if s := p.Eval.Trouble(); counts && s.Code != "" && !s.Dirty && s.Result.Failures >= worst.Result.Failures {
			worst = s
		}
	}
	return worst
}

// missingImage returns the message of a pod that has not found the workload's image in three attempts, or "". Attempts before the rollout
// prove nothing, since the image may have been loaded since.
func (w workload) missingImage(c *peer.Core) string {
	const attempts = 3
	for _, p := range w.pods {
		s := p.Eval.Trouble()
		isMissing := s.Code == api.ImageNotFound && !s.Dirty && s.Result.Failures >= attempts && stampOf(s.Result.Finished) >= w.since
		if isMissing && w.revisionOf(p) >= w.Object.Revisions.Newest && !w.mayHaveUnreachableImage(c) {
			return s.Message
		}
	}
	return ""
}

// mayHaveUnreachableImage reports whether an image has no registry, and may be on a silent machine.
func (w workload) mayHaveUnreachableImage(c *peer.Core) bool {
	cluster, spec := c.Cluster(nil), w.Object.Fields
	isLocal := func(name string) bool {
		return strings.HasPrefix(spec.String(api.Child("spec.containers", name)+".image"), "localhost/")
	}
	isSilent := func(m *lifecycle.Object) bool {
		return cluster.Belongs(m.Key.Name) && !cluster.Member(m.Key.Name).Alive
	}
	return slices.ContainsFunc(spec.Keys("spec.containers"), isLocal) && slices.ContainsFunc(cluster.Objects("Machine"), isSilent)
}

func (w workload) isAtWork() bool {
	return w.isRunningJob() || slices.ContainsFunc(w.pods, podState.isAtWork)
}

// isRunningJob reports whether a job has a run that is not over, and that nothing is known to hold up.
func (w workload) isRunningJob() bool {
	return w.isJob() && w.Eval.Verdict != lifecycle.Converged && w.finalFailure() == "" && !slices.ContainsFunc(w.pods, podState.isStuck)
}

// isChanging reports whether a pod is new or unfinished, and so may yet help another. One that waits for its dependencies can't.
func (w workload) isChanging() bool {
	return slices.ContainsFunc(w.pods, func(p podState) bool {
		return p.Eval.Trouble().Step != "objects" && (p.isChangedSince(w.since) || p.Eval.Verdict != lifecycle.Converged)
	})
}

// isConverting reports whether a machine is converting a volume right now. It may have to copy all data, and has its own timeout.
func (w workload) isConverting() bool {
	return slices.ContainsFunc(w.converting, func(v engine.Seen) bool {
		hold, _ := v.Eval.Step(volume.StepHold)
		return hold.State == lifecycle.StateRunning
	})
}

// awaitsMachines reports whether the workload is late only for lack of a machine, or of a majority.
func (w workload) awaitsMachines() bool {
	awaits := func(p podState) bool { return p.isSilent() || p.Eval.Trouble().Code == api.NoMajority }
	isLate := func(p podState) bool { return p.Eval.Verdict != lifecycle.Converged && !awaits(p) }
	isCutOff := w.Eval.Trouble().Code == api.NoMajority
	return (isCutOff || slices.ContainsFunc(w.pods, awaits)) && !slices.ContainsFunc(w.pods, isLate)
}

// cause returns the object that `peer why` should explain.
func (w workload) cause() api.Key {
	if len(w.converting) > 0 && w.Eval.Verdict == lifecycle.Converged {
		return w.converting[0].Object.Key
	}
	return w.Object.Key
}
