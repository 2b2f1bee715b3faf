package project

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/data/rollback"
	"starling.dev/starling/internal/spec/update"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// workload is a deployment, a job or a single pod that a revision starts or changes, at one instant.
type workload struct {
	engine.Seen
	// part is its own change. It is zero if the revision changes only its configs or secrets.
	part Part
	// pods has no deleted ones. A single pod has itself.
	pods []lifecycle.ChildState
	// silent has the pods whose machines don't answer, so that their recorded state may be old. withImages has those whose machines
	// have the images of their specs.
	silent, withImages map[api.Key]bool
}

// workloads returns those of a revision, without the jobs that it does not start.
func (r Revision) workloads(c *peer.Core) (list []workload) {
	own := map[api.Key]Part{}
	var keys []api.Key
	for _, p := range r.Parts {
		own[p.Key], keys = p, append(keys, rollback.Affected(c, p.Key)...)
	}
	slices.SortFunc(keys, api.Key.Compare)

	for _, key := range slices.Compact(keys) {
		seen, exists := c.See(key)
		if !exists || seen.Object.Deleted || !isWritten(seen.Folded) {
			continue
		}
		if w := newWorkload(c, seen, own[key]); !w.isJob() || w.isStarted() {
			list = append(list, w)
		}
	}
	return list
}

func newWorkload(c *peer.Core, seen engine.Seen, part Part) workload {
	w := workload{Seen: seen, part: part, silent: map[api.Key]bool{}, withImages: map[api.Key]bool{}}
	if seen.Kind.Table.HasContainers {
		only := lifecycle.ChildState{Object: seen.Object, Trouble: seen.Eval.Trouble()}
		only.Progressing = seen.Eval.Verdict == lifecycle.Progressing
		w.pods = append(w.pods, only)
	} else {
		w.pods = c.Cluster(nil).Children(seen.Object, seen.Kind.Table.Parent)
		w.pods = slices.DeleteFunc(w.pods, func(p lifecycle.ChildState) bool { return p.Object.Deleted })
	}

	for _, p := range w.pods {
		of, _ := c.See(p.Object.Key)
		image, _ := of.Eval.Step(pod.LoopImage)
		w.silent[p.Object.Key], w.withImages[p.Object.Key] = of.Eval.Silent != "", image.State == lifecycle.StateDone
	}
	return w
}

func (w workload) isJob() bool { return w.Kind.Table.RunsToEnd }

// isStarted reports whether the revision makes a job run.
func (w workload) isStarted() bool {
	isRequested := slices.ContainsFunc(w.part.Ops, func(op crdt.Op) bool { return op.Path == job.FieldRun })
	return !RunsLater(w.Object.Fields) && (isRequested || w.changesPods(w.part))
}

// changesPods reports whether a change of the workload reaches its pods. A new number of replicas, for one, does not.
func (w workload) changesPods(p Part) bool {
	rollout := w.Kind.Rollout
	return p.IsRev && (rollout == nil || slices.ContainsFunc(p.Ops, func(op crdt.Op) bool { return rollout.Covers(op.Path) }))
}

// RunsLater reports whether a spec is of a job that no change starts.
func RunsLater(f api.Fields) bool { return f.Has("spec.schedule") || f.Bool("spec.manual") }

// isIdle reports whether a person keeps a workload from running its newest spec in all pods.
func (w workload) isIdle() bool {
	f := w.Object.Fields
	isHeld := f.Bool(deployment.FieldPaused) || (f.Has(deployment.FieldPercent) && f.Int(deployment.FieldPercent) < 100)
	isEmpty := !w.isJob() && len(w.pods) == 0 && w.Eval.Verdict == lifecycle.Converged
	return isHeld || isEmpty || w.Eval.Goal != api.TargetReady
}

// finalFailure returns the failure that nothing retries, or "".
func (w workload) finalFailure() string {
	for _, s := range w.Eval.Steps {
		if s.State == lifecycle.StateBlocked && !s.Dirty && (api.Final(s.Code) || s.Code == api.ContainerExited) {
			return s.Message
		}
	}
	return ""
}

// trouble returns the failed step of a pod with the most failures, or else that of the workload. It is zero if none has failed.
func (w workload) trouble() lifecycle.StepState {
	worst := w.Eval.Trouble()
	if w.Eval.Verdict == lifecycle.Converged {
		return worst
	}
	for _, p := range w.pods {
		if p.Trouble.Code != "" && p.Trouble.Result.Failures >= worst.Result.Failures && !w.isEarlierRun(p) {
			worst = p.Trouble
		}
	}
	return worst
}

// isEarlierRun reports whether a pod of a job has ended. The job's own state says if that matters.
func (w workload) isEarlierRun(p lifecycle.ChildState) bool {
	status := p.Object.Status()
	return w.isJob() && status.Has("status.running") && !status.Bool("status.running")
}

// isAtWork reports whether a workload is on its way, with a pod that has not failed yet.
func (w workload) isAtWork() bool {
	return w.isRunningJob() || slices.ContainsFunc(w.pods, func(p lifecycle.ChildState) bool {
		for _, r := range p.Object.Results { // the order has no effect
			if r.Failures > 0 {
				return false
			}
		}
		return p.Progressing
	})
}

// isRunningJob reports whether a job has a run that is not over, and that nothing is known to hold up.
func (w workload) isRunningJob() bool {
	isStuck := func(p lifecycle.ChildState) bool {
		return p.Trouble.Code != "" && len(p.Object.Results["container"].Outputs) == 0 && !w.silent[p.Object.Key]
	}
	return w.isJob() && w.Eval.Verdict != lifecycle.Converged && w.finalFailure() == "" && !slices.ContainsFunc(w.pods, isStuck)
}

// steadySince returns when a container last started, or when the rollout was complete, whichever is later.
func (w workload) steadySince() time.Time {
	since := w.Object.Status().Time("status.trial.complete")
	for _, p := range w.pods {
		status := p.Object.Status()
		for _, container := range status.Keys("status.containers") {
			since = latest(since, status.Time(api.Child("status.containers", container)+".started"))
		}
	}
	return since
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// hasNewImage reports whether the revision gives a workload that existed another program.
func (w workload) hasNewImage() bool {
	return !w.part.creates() && slices.ContainsFunc(w.part.Ops, func(op crdt.Op) bool {
		return api.Below(op.Path, update.Images) || api.Match("spec.containers.*.image", op.Path) ||
			api.Match("spec.containers.*.refresh", op.Path)
	})
}

// revisionOf returns the workload's revision that a pod's spec comes from.
func (w workload) revisionOf(p lifecycle.ChildState) uint64 {
	if w.Kind.Table.HasContainers {
		return w.Folded.Number()
	}
	return uint64(p.Object.Fields.Int("spec.parent.revision"))
}

// mayRunItsSpec reports false only if a pod is known to lack the images of its spec.
func (w workload) mayRunItsSpec(p lifecycle.ChildState) bool {
	return w.silent[p.Object.Key] || w.withImages[p.Object.Key]
}

// mayHaveRun reports false only if it is certain that no pod has run the revision's spec. Pods that have stopped, or that have gone
// back by themselves, leave no trace.
func (w workload) mayHaveRun() bool {
	if w.finalFailure() != "" {
		return true
	}
	if w.isJob() {
		return w.isRunningJob() || w.Eval.Verdict == lifecycle.Converged
	}

	wasSwitched := slices.ContainsFunc(w.Folded.Revs(), w.part.isFollowedBy)
	if len(w.pods) == 0 || w.Eval.Goal != api.TargetReady {
		return wasSwitched || w.Object.Fields.String("lifecycle.target") != api.TargetStopped
	}
	return slices.ContainsFunc(w.pods, func(p lifecycle.ChildState) bool {
		return w.revisionOf(p) >= min(w.part.Number, w.Object.Revisions.Newest) && w.mayRunItsSpec(p)
	})
}

// laterChange returns the last change since a revision that reaches the pods: of their spec, or of their configs and secrets. It is
// zero if there is none.
func (w workload) laterChange(c *peer.Core, r Revision) (last Part) {
	since := r.stamp()
	for _, key := range append(pod.Sources(w.Object.Key.Namespace, w.Object.Fields), w.Object.Key) {
		for _, p := range partsOf(c, key) {
			reaches := p.changesSpec() && (key != w.Object.Key || w.changesPods(p))
			if reaches && p.Stamp > max(since, last.Stamp) {
				last = p
			}
		}
	}
	return last
}

// neverGoesBack reports whether the spec says that an older program may damage the data of a newer one.
func (w workload) neverGoesBack() bool {
	f := w.Object.Fields
	if f.Has("spec.rollback") {
		return f.Duration("spec.rollback") == 0
	}
	return pod.HasVolumes(f)
}
