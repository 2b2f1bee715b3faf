package peer

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	podkind "starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

const (
	// keptRollouts is how many revisions before the newest count as recent, of those that changed the pods. By default, a volume keeps
	// as many snapshots, so each of them has its program.
	keptRollouts = 3
	// undoableFor is how long a deleted workload needs its images.
	undoableFor = 24 * time.Hour
)

// RecentImages returns the images that a workload may need on any machine: for a start, a run, a rollback to a recent revision, or the
// undoing of its deletion. A tag is listed by itself, and with each digest that it has meant. The list is sorted.
func (c *Core) RecentImages() (refs []string) {
	for _, key := range c.Workloads() {
		for _, o := range c.Incarnations(key) {
			if o.Deleted() && !c.wasJustDeleted(o) {
				continue
			}
			if seen, ok := c.engine.Folded(o); ok {
				refs = append(refs, recentImagesOf(seen)...)
			}
		}
	}
	slices.Sort(refs)
	return slices.Compact(refs)
}

func (c *Core) wasJustDeleted(o *crdt.Object) bool {
	return slices.ContainsFunc(o.Revs(), func(rev crdt.Rev) bool {
		return rev.Deletes && c.turn.Now.Sub(time.UnixMilli(crdt.Millis(rev.HLC))) < undoableFor
	})
}

func recentImagesOf(w engine.Seen) (refs []string) {
	status, loop := w.Object.Status(), podkind.DigestLoop(w.Kind.Table)
	for _, r := range recentRevisions(w) {
		for _, container := range r.Fields.Keys("spec.containers") {
			tag := update.Tag(r.Fields, container)
			if tag == "" {
				refs = append(refs, r.Fields.String(api.Join("spec", "containers", container, "image")))
				continue
			}

			refs = append(refs, tag)
			if digest := podkind.KeptDigest(status, loop, r.Number, r.Fields, container); digest != "" {
				refs = append(refs, tag+"@"+digest)
			}
		}
	}
	return refs
}

// recentRevisions returns a workload's last revisions, its last rollouts, and the one that has last passed its trial.
func recentRevisions(w engine.Seen) (list []lifecycle.Revision) {
	for _, rev := range lastRevs(w.Folded, keptRevs) {
		if spec, err := w.Folded.SpecAt(rev.Change); err == nil {
			list = append(list, lifecycle.Revision{Number: rev.Number, Fields: spec})
		}
	}

	passed := uint64(w.Object.Status().Int("status.trial.passed"))
	for i, r := range w.Object.Revisions.Earlier() {
		if i < keptRollouts || r.Number == passed {
			list = append(list, r)
		}
	}
	return list
}
