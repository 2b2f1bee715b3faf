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
				refs = append(refs, imagesIn(seen, recentRevisions(seen))...)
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

// ImagesOf is like [Core.RecentImages], for some revisions of one workload.
func ImagesOf(c *Core, o *crdt.Object, revs []crdt.Rev) []string {
	if len(revs) == 0 {
		return nil
	}
	seen, ok := c.engine.Folded(o)
	if !ok {
		return nil
	}
	return imagesIn(seen, withSpecs(o, revs))
}

// withSpecs returns those of some revisions whose specs are known.
func withSpecs(o *crdt.Object, revs []crdt.Rev) (list []lifecycle.Revision) {
	for _, rev := range revs {
		if spec, err := o.SpecAt(rev.Change); err == nil {
			list = append(list, lifecycle.Revision{Number: rev.Number, Fields: spec})
		}
	}
	return list
}

func imagesIn(w engine.Seen, revisions []lifecycle.Revision) (refs []string) {
	status, loop := w.Object.Status(), podkind.DigestLoop(w.Kind.Table)
	for _, r := range revisions {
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
func recentRevisions(w engine.Seen) []lifecycle.Revision {
	list := withSpecs(w.Folded, lastRevs(w.Folded, keptRevs))
	passed := uint64(w.Object.Status().Int("status.trial.passed"))
	for i, r := range w.Object.Revisions.Earlier() {
		if i < keptRollouts || r.Number == passed {
			list = append(list, r)
		}
	}
	return list
}
