package projects

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/kinds/project/verdict"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/audit"
)

// Report returns the lines that tell a person the state of a revision after its failure, and the way back. end is its outcome.
func (r Revision) Report(c *peer.Core, end audit.Record) (lines []string) {
	command, withData := r.wayBack(c, end.HasRun)
	isUndone := end.Outcome == verdict.Undone
	switch {
	case isUndone && withData:
		return []string{fmt.Sprintf("The data was not rolled back. If the new program has changed it, `%s` restores it.", command)}
	case isUndone:
		return nil
	case len(r.undoable()) == 0:
		return r.reportNewObjects(c)
	}

	if obstacle := r.Obstacle(c); obstacle != "" {
		lines = append(lines, "The change has not gone back as a whole, since "+obstacle+".")
	}
	if states := r.whoRunsWhat(c); len(states) > 0 {
		lines = append(append(lines, "The apps are at these revisions of the project:"), states...)
	}
	if withData {
		return append(lines, fmt.Sprintf("To go back with the data, and set later writes aside, run `%s`.", command))
	}
	return append(lines, fmt.Sprintf("To go back, if the earlier programs suit the data, run `%s`.", command))
}

// reportNewObjects returns the report of a revision that has changed nothing that could go back.
func (r Revision) reportNewObjects(c *peer.Core) []string {
	namespace := r.namespace()
	isFirst := namespace != "" && r.predecessor(c) < 0
	if isFirst || !slices.ContainsFunc(r.Parts, Part.creates) {
		return []string{"There is no earlier version to go back to. The new objects stay, so that `peer why` can explain them."}
	}

	command, _ := r.wayBack(c, false)
	if namespace == api.DefaultNamespace { // the rollback of that project deletes nothing
		command = "peer rollback " + r.Set
	}
	return []string{
		"Only new objects have failed. They stay, so that `peer why` can explain them.",
		fmt.Sprintf("To go back, which deletes them, run `%s`.", command),
	}
}

// predecessor returns the index of the [previous] revision of its project, or -1.
func (r Revision) predecessor(c *peer.Core) int {
	revisions := Revisions(c, r.namespace())
	own := slices.IndexFunc(revisions, func(other Revision) bool { return other.Set == r.Set })
	return previous(Outcomes(c, revisions), max(own, 0))
}

// wayBack returns the command that undoes a revision. It restores data if a new program has run, and there are snapshots.
func (r Revision) wayBack(c *peer.Core, hasRun bool) (command string, withData bool) {
	if command := rollback.CommandWithData(c, r.Set); command != "" && hasRun {
		return command, true
	}

	if namespace := r.namespace(); namespace != "" {
		revisions := Revisions(c, namespace)
		if last := len(revisions) - 1; last > 0 && revisions[last].Set == r.Set { // otherwise later revisions would go too
			if earlier := r.predecessor(c); earlier >= 0 {
				return fmt.Sprintf("peer rollback project/%s --to %d", namespace, earlier+1), false
			}
		}
	}
	return "peer rollback " + r.Set, false
}

// whoRunsWhat returns a line for each workload, with the revisions of its project that its pods run.
func (r Revision) whoRunsWhat(c *peer.Core) (lines []string) {
	projects := map[string][]Revision{}
	for _, w := range r.workloads(c) {
		key := w.Object.Key
		if projects[key.Namespace] == nil {
			projects[key.Namespace] = Revisions(c, key.Namespace)
		}

		line := fmt.Sprintf("  %s: %s", key, w.describe(projects[key.Namespace]))
		if w.Eval.Trouble().Code == api.RolledBack {
			line += "; its pods went back by themselves"
		}
		lines = append(lines, line)
	}
	return lines
}

func (w workload) describe(revisions []Revision) string {
	if w.isJob() {
		return fmt.Sprintf("revision %d, %s", w.lastWith(revisions, w.Folded.Number()), w.Object.Status().String("status.last"))
	}

	counts := map[string]int{}
	for _, p := range w.pods {
		counts[w.describePod(revisions, p)]++
	}
	var groups []string
	for _, state := range slices.Sorted(maps.Keys(counts)) {
		if counts[state] == len(w.pods) {
			return state
		}
		groups = append(groups, fmt.Sprintf("%s (%d of %d pods)", state, counts[state], len(w.pods)))
	}
	if len(groups) == 0 {
		return "no pod"
	}
	return strings.Join(groups, "; ")
}

func (w workload) describePod(revisions []Revision, p podState) string {
	number := w.lastWith(revisions, w.revisionOf(p))
	switch {
	case !p.mayRunItsSpec():
		return fmt.Sprintf("revision %d has not started", number)
	case p.isSilent():
		return fmt.Sprintf("revision %d, on a silent machine", number)
	case p.Eval.Verdict != lifecycle.Converged || p.Eval.Goal != api.TargetReady:
		return fmt.Sprintf("revision %d, not ready", number)
	}
	return fmt.Sprintf("revision %d", number)
}

// lastWith returns the number of the project's last revision in which the workload's pods had the spec of one of its own revisions.
func (w workload) lastWith(revisions []Revision, own uint64) int {
	replaces := func(p Part) bool { return p.History.ID() == w.Folded.ID() && p.Number > own && w.changesPods(p) }
	if next := slices.IndexFunc(revisions, func(r Revision) bool { return slices.ContainsFunc(r.Parts, replaces) }); next >= 0 {
		return next
	}
	return len(revisions)
}
