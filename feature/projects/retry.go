package projects

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/kinds/project/verdict"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// NeverServed implements [rollback.NeverServed]. It follows the revisions that change the point's workloads. Going back without the data
// counts as serving only after a day, since an old program often looks healthy on data that it can't read.
func NeverServed(c *peer.Core, p rollback.Point) bool {
	revisions := Revisions(c, p.Snapshots[0].Volume.Namespace)
	attempts := sameWorkloads(c, revisions, p.Set)
	if len(attempts) == 0 {
		return false
	}

	outcomes, hasRun := Outcomes(c, revisions), p.IsRetry()
	for n, i := range attempts {
		r, o, until := revisions[i], outcomes[i], c.Cluster(nil).Now()
		if n+1 < len(attempts) {
			until = revisions[attempts[n+1]].Time()
		} else if o.State == verdict.Applied { // only the revisions of other workloads have followed
			o = r.current(c, Outcome{isRollback: o.isRollback})
		}

		if r.hasServed(c, o, n == 0, until) {
			return false
		}
		end := r.End(c)
		hasRun = hasRun || (!o.isRollback && (end.Ends == "" || end.HasRun))
	}
	return hasRun
}

// hasServed reports whether a revision has served, up to a time. Without a recorded outcome, only the first attempt counts as that:
// a later one may merely have scaled the failed program.
func (r Revision) hasServed(c *peer.Core, o Outcome, isFirst bool, until time.Time) bool {
	switch {
	case o.isUnfit():
		return false
	case o.isRollback:
		return until.Sub(r.Time()) > longestTrial
	case o.State == verdict.Applied:
		return isFirst
	case o.State == verdict.RollingOut: // or it has worked, and is down now
		return !slices.ContainsFunc(r.workloads(c), workload.isUnproven)
	}
	return true
}

func (w workload) isUnproven() bool {
	trial := w.Object.Status().Sub("status.trial")
	hasPassed := trial.Has("proven") || (trial.Has("complete") && !trial.Has("failure") && !trial.Has("deadline"))
	return w.Eval.Verdict != lifecycle.Converged && !hasPassed
}

// sameWorkloads returns the indexes of a change set's revision and of the later ones that change any of its workloads.
func sameWorkloads(c *peer.Core, revisions []Revision, set string) (indexes []int) {
	var own []api.Key
	for i, r := range revisions {
		if r.Set == set {
			own = r.affected(c)
		}
		if len(own) > 0 && slices.ContainsFunc(r.affected(c), func(key api.Key) bool { return slices.Contains(own, key) }) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// affected returns the workloads whose specs or values the revision changes.
func (r Revision) affected(c *peer.Core) (keys []api.Key) {
	for _, p := range r.Parts {
		if p.changesSpec() {
			keys = append(keys, rollback.Affected(c, p.Key, p.changes)...)
		}
	}
	return keys
}
