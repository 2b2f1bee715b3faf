package peer

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/namespace"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

// blameTime is how long any failure of an object counts as a failure of its last revision.
const blameTime = time.Hour

// rollouts holds the objects that people wrote in a namespace and that count against its quota, with their histories.
type rollouts map[api.Key]rollout

// rollout describes how an object came to its present spec.
type rollout struct {
	history *crdt.Object
	// began is the object's last revision, or its deletion. After several revisions in a row that have never worked, it is the
	// first of those.
	began crdt.Rev
	// failing means that the object does not work, and that its revision may be the cause. One that is stopped or still makes progress
	// counts, since a person may have lost patience.
	failing bool
}

// newRollouts returns the live objects of a namespace, and the deleted ones that some edits restore.
func newRollouts(c *Core, name string, edits []Edit) rollouts {
	all, now := rollouts{}, c.Cluster(nil).Now()
	for _, key := range c.Keys() {
		if key.Namespace != name || !namespace.Counts(key.Kind) {
			continue
		}

		seen, exists := c.See(key)
		switch {
		case exists && seen.Object.Fields.Has(engine.FieldParent):
		case exists && seen.Folded != nil && !seen.Object.Deleted:
			all[key] = rollout{seen.Folded, rolloutStart(seen), isFailing(seen, now)}
		case slices.ContainsFunc(edits, func(e Edit) bool { return e.Key == key }):
			for _, o := range c.Incarnations(key) { // the last one stays
				all[key] = rollout{history: o, began: lastChange(o)}
			}
		}
	}
	return all
}

func isFailing(seen engine.Seen, now time.Time) bool {
	if seen.Eval.Verdict == lifecycle.Converged && seen.Eval.Goal != api.TargetStopped {
		return false
	}
	changed := time.UnixMilli(crdt.Millis(lastChange(seen.Folded).HLC))
	return now.Sub(changed) < blameTime || neverWorked(seen)
}

// neverWorked reports whether the newest revision has a trial that it has not passed. Bare pods and jobs have no trials.
func neverWorked(seen engine.Seen) bool {
	status := seen.Object.Status()
	trial := status.Sub("status.trial")
	current := uint64(status.Int("status.newest")) == seen.Object.Revisions.Newest
	worked := trial.Has("proven") || (trial.Has("complete") && !trial.Has("failure"))
	return seen.Kind.Rollout != nil && current && !worked
}

func rolloutStart(seen engine.Seen) crdt.Rev {
	passed := uint64(seen.Object.Status().Int("status.trial.passed"))
	if !neverWorked(seen) || passed == 0 {
		return lastChange(seen.Folded)
	}

	changesPods := func(op crdt.Op) bool { return seen.Kind.Rollout.Covers(op.Path) }
	for _, rev := range seen.Folded.Revs() {
		if rev.Refused == "" && rev.Number > passed && slices.ContainsFunc(rev.Ops, changesPods) {
			return rev
		}
	}
	return lastChange(seen.Folded)
}

// lastChange returns the last revision or deletion. A restart or a stop is neither.
func lastChange(o *crdt.Object) (last crdt.Rev) {
	for _, rev := range o.Revs() {
		if rev.Refused == "" && (rev.IsRev || rev.Deletes) {
			last = rev
		}
	}
	return last
}

// undoneFailure returns a change of the failed rollout that the edits roll back. A rollout is a whole change set, so the workloads
// that it has changed successfully may go back with the one that failed.
func (all rollouts) undoneFailure(edits []Edit) (change crdt.Rev, found bool) {
	for _, e := range edits {
		if edited, known := all[e.Key]; known && e.Undo && all.failed(edited.began.Set) {
			return edited.began, true
		}
	}
	return change, false
}

func (all rollouts) failed(set [16]byte) bool {
	for _, r := range all {
		if r.failing && r.began.Set == set {
			return true
		}
	}
	return false
}

// before returns the fields that the objects had before the set of a change, with their defaults. They are nil for an object that
// is newer. It leaves out the objects that have not changed since.
func (all rollouts) before(change crdt.Rev) map[api.Key]api.Fields {
	earlier := map[api.Key]api.Fields{}
	for key, r := range all {
		revs := r.history.Revs()
		first := slices.IndexFunc(revs, func(rev crdt.Rev) bool { return rev.Set == change.Set || rev.Stamp > change.Stamp })
		if first < 0 {
			continue
		}

		parents := revs[first].Parents
		if len(parents) == 0 {
			earlier[key] = nil
		} else if spec, err := r.history.SpecAt(parents...); err == nil {
			earlier[key] = kinds.Catalog().Effective(key.Kind, spec)
		}
	}
	return earlier
}
