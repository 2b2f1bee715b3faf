package projects

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/peer"
)

// Obstacle returns why a revision must not be undone without a person's decision, or "".
func (r Revision) Obstacle(c *peer.Core) string {
	log := peer.OrderOf(c, r.namespace())
	later, successor := r.laterChange(c), log.Successor(r.Set)
	switch {
	case len(r.undoable()) == 0:
		return "there is no earlier version to go back to"
	case later.Key != api.Key{}:
		return fmt.Sprintf("someone has changed %s since", later.Key)
	case successor != "" && len(r.updatesOnTrial()) == 0: // undoing an update changes only images, which no files name
		return fmt.Sprintf("change set %s builds on it", successor)
	case r.isMixed(log):
		return "the project is mixed"
	}

	var reasons []string
	for _, w := range r.workloads(c) {
		if reason := w.dataAtRisk(c); reason != "" {
			reasons = append(reasons, reason)
		}
	}
	return strings.Join(reasons, ", and ")
}

// laterChange returns the last change that may be the cause of a failure instead of the revision, or else a part that a later change
// has replaced. It is zero if there is neither. The contests that the revision has won don't count.
func (r Revision) laterChange(c *peer.Core) (last Part) {
	won := peer.OrderOf(c, r.namespace()).WonBy(r.Set)
	for _, w := range r.workloads(c) {
		if p := w.laterChange(c, r.stamp(), won); p.Stamp > last.Stamp {
			last = p
		}
	}
	if i := slices.IndexFunc(r.Parts, func(p Part) bool { return p.changesSpec() && p.isReplaced(c, won) }); i >= 0 && last.Stamp == 0 {
		return r.Parts[i]
	}
	return last
}

// dataAtRisk returns why an older program may not suit a workload's data any more, or "". A job that has failed is no reason: the
// programs that wait for it still run, and can't restart until it is back.
func (w workload) dataAtRisk(c *peer.Core) string {
	switch {
	case w.isRunningJob(), w.isRunningOneShot():
		return fmt.Sprintf("%s still runs, and may be changing data", w.Object.Key)
	case w.hasSucceeded(c):
		return fmt.Sprintf("%s has succeeded, and may have changed data", w.Object.Key)
	case w.mayRunToItsEnd() && w.finalFailure() == "" && deployment.Isolated(c.Cluster(nil)):
		return fmt.Sprintf("%s may have run on the machines that this one can't reach", w.Object.Key)
	case !w.isJob() && w.neverGoesBack() && w.hasNewImage() && w.mayHaveRun():
		return fmt.Sprintf("the new image of %s may have run, and changed data", w.Object.Key)
	}
	return ""
}
