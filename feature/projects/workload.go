package projects

import (
	"cmp"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/kinds/volume"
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
	pods []podState
	// leaving has the deleted ones that are still stopping.
	leaving []podState
	// converting has the volumes of its pods for which sync has yet to be turned on or off. The pods then restart.
	converting []engine.Seen
	// since is the clock reading of the revision's first part.
	since uint64
}

// workloads returns those of a revision, without the jobs that it does not start, and some others.
func (r Revision) workloads(c *peer.Core, also ...api.Key) []workload {
	own, since := map[api.Key]Part{}, r.stamp()
	keys := slices.Clone(also)
	for _, p := range r.Parts {
		own[p.Key], keys = p, append(keys, rollback.Affected(c, p.Key, p.changes)...)
		since = min(since, p.Stamp)
	}

	isLeftAlone := func(w workload) bool { return w.isJob() && !w.isStarted() && !slices.Contains(also, w.Object.Key) }
	return slices.DeleteFunc(workloadsOf(c, keys, own, since), isLeftAlone)
}

// workloadsOf returns the workloads that exist, sorted.
func workloadsOf(c *peer.Core, keys []api.Key, parts map[api.Key]Part, since uint64) (list []workload) {
	for _, key := range slices.Compact(slices.SortedFunc(slices.Values(keys), api.Key.Compare)) {
		seen, exists := c.See(key)
		if exists && !seen.Object.Deleted && isWritten(seen.Folded) {
			w := workload{Seen: seen, part: parts[key], since: since}
			w.pods, w.leaving = podsOf(c, seen)
			w.converting = convertingOf(c, w.pods)
			list = append(list, w)
		}
	}
	return list
}

// stampOf returns the clock reading of a time.
func stampOf(t time.Time) uint64 { return uint64(max(t.UnixMilli(), 0)) << 16 }

func convertingOf(c *peer.Core, pods []podState) (volumes []engine.Seen) {
	for _, p := range pods {
		for _, need := range pod.Volumes(p.Object.Key, p.Object.Fields) {
			seen, exists := c.See(need.Key)
			if !exists || !volume.Is(need.Key) {
				continue
			}
			if v := volume.In(c.Cluster(nil), seen.Object); v.Sync != v.Claim.Sync {
				volumes = append(volumes, seen)
			}
		}
	}
	return volumes
}

func podsOf(c *peer.Core, of engine.Seen) (pods, leaving []podState) {
	if of.Kind.Table.HasContainers {
		return []podState{{of}}, nil
	}
	for _, child := range c.Cluster(nil).Children(of.Object, of.Kind.Table.Parent) {
		if seen, exists := c.See(child.Object.Key); exists && seen.Object.Deleted {
			leaving = append(leaving, podState{seen})
		} else if exists {
			pods = append(pods, podState{seen})
		}
	}
	return pods, leaving
}

func (w workload) isJob() bool { return w.Kind.Table.RunsToEnd }

// isStarted reports whether the revision makes a job run.
func (w workload) isStarted() bool {
	isRequested := slices.ContainsFunc(w.part.Ops, func(op crdt.Op) bool { return op.Path == job.FieldRun })
	return !job.RunsLater(w.Object.Fields) && (isRequested || w.changesPods(w.part))
}

// changesPods reports whether a change of the workload reaches its pods. A new number of replicas, for one, does not.
func (w workload) changesPods(p Part) bool {
	return p.IsRev && slices.ContainsFunc(p.Ops, func(op crdt.Op) bool { return w.reachesPods(op.Path) })
}

func (w workload) reachesPods(path string) bool {
	return w.Kind.Rollout == nil || w.Kind.Rollout.Covers(path)
}

// mayRunToItsEnd reports whether the spec is that of a job, or may be that of a migration that is none.
func (w workload) mayRunToItsEnd() bool {
	restart := cmp.Or(w.Object.Fields.String("spec.restart"), host.RestartAlways)
	return w.isJob() || (restart != host.RestartAlways && len(pod.Ports(w.Object.Fields)) == 0)
}

// hasSucceeded reports whether it has run the revision to its end.
func (w workload) hasSucceeded(c *peer.Core) bool {
	if w.isJob() {
		return w.Eval.Verdict == lifecycle.Converged && job.Completed(w.Object)
	}
	return slices.ContainsFunc(w.pods, func(p podState) bool {
		return p.isChangedSince(w.since) && pod.HasCompleted(p.Object, c.Cluster(nil))
	})
}

// isRunningOneShot reports whether a pod runs the revision and is expected to end: it is never restarted, or has completed before.
func (w workload) isRunningOneShot() bool {
	hasOneRun := !w.isJob() && w.mayRunToItsEnd() && w.Object.Fields.String("spec.restart") == host.RestartNever
	return slices.ContainsFunc(w.pods, func(p podState) bool {
		isRunning := p.isChangedSince(w.since) && p.mayRunItsSpec() && !p.hasEnded()
		return isRunning && (hasOneRun || pod.HasCompletedBefore(p.Object))
	})
}

// isIdle reports whether a person keeps a workload from running its newest spec in all pods.
func (w workload) isIdle() bool {
	f := w.Object.Fields
	isHeld := f.Bool(deployment.FieldPaused) || (f.Has(deployment.FieldPercent) && f.Int(deployment.FieldPercent) < 100)
	isEmpty := !w.isJob() && len(w.pods) == 0 && w.Eval.Verdict == lifecycle.Converged
	return isHeld || isEmpty || w.Eval.Goal != api.TargetReady
}

// isInterrupted reports whether an idle workload still has pods to roll out, or has been changed since a revision.
func (w workload) isInterrupted(r Revision) bool {
	isLater := func(rev crdt.Rev) bool { return rev.Refused == "" && rev.Stamp > r.stamp() }
	return (len(w.pods) > 0 && w.Eval.Goal == api.TargetReady) || slices.ContainsFunc(w.Folded.Revs(), isLater)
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
	return !w.part.creates() && slices.ContainsFunc(w.part.Ops, func(op crdt.Op) bool { return isProgram(op.Path) })
}

// isProgram reports whether a field decides which image a container runs.
func isProgram(path string) bool {
	return api.Below(path, update.Images) || api.Match("spec.containers.*.image", path) || api.Match("spec.containers.*.refresh", path)
}

// revisionOf returns the workload's revision that a pod's spec comes from.
func (w workload) revisionOf(p podState) uint64 {
	if w.Kind.Table.HasContainers {
		return w.Folded.Number()
	}
	return uint64(p.Object.Fields.Int("spec.parent.revision"))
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

	status := w.Object.Status()
	wasComplete := status.Has("status.trial.complete") && uint64(status.Int("status.newest")) == w.Object.Revisions.Newest
	return wasComplete || slices.ContainsFunc(w.pods, func(p podState) bool { return p.isChangedSince(w.since) && p.mayRunItsSpec() })
}

// laterChange returns the last change since a clock reading that reaches the pods: of their spec, or of their configs and secrets. It is
// zero if there is none. Some change sets don't count.
func (w workload) laterChange(c *peer.Core, since uint64, without []string) (last Part) {
	for _, key := range append(pod.Sources(w.Object.Key.Namespace, w.Object.Fields), w.Object.Key) {
		for _, p := range partsOf(c, key) {
			reaches := p.changesSpec() && (key != w.Object.Key || w.changesPods(p))
			if reaches && p.Stamp > max(since, last.Stamp) && !slices.Contains(without, rollback.SetOf(p.Rev)) {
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
