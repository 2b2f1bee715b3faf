package explain

import (
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

// maxDeleted bounds the deleted objects that are searched. Each may have to be read from the disk.
const maxDeleted = 1000

// deletedBeside reports the objects that a person has lately deleted in the namespace of a workload, the latest first. For a healthy
// workload, it reports only an object that passed requests to it, such as its site. told holds the findings so far.
func deletedBeside(e *Explainer, related []engine.Seen, inTrouble bool, told []finding.Finding) (list []finding.Finding) {
	if !includesPod(related) {
		return nil
	}

	asked := OwnerOf(related[0])
	created, _ := e.edited(asked)
	gone := engine.Gone(e.core.Queries, asked.Namespace)
	for _, key := range gone[max(len(gone)-maxDeleted, 0):] { // sites and services sort late
		o, a, ok := lastDeletion(e.core, key)
		if !ok || e.hidden(key) || !isPerson(a.author) || !a.at.After(created) || e.scene.Now.Sub(a.at) > recentChange {
			continue
		}

		f, _ := e.deleted(key)
		if slices.ContainsFunc(told, func(other finding.Finding) bool { return strings.Contains(other.Sentence, f.Sentence) }) {
			continue
		}

		f.Code, f.Severity = finding.DeletedBeside, finding.Notice
		if wasOnlyEntrance(e.scene, key.Kind, o.Values(), asked) {
			f.Sentence += "; it passed requests to " + asked.String()
			list = append(list, f)
		} else if inTrouble {
			f.Figures = map[string]string{finding.FigureAside: "true"}
			list = append(list, f)
		}
	}

	slices.SortStableFunc(list, func(a, b finding.Finding) int { return b.Since.Compare(a.Since) })
	list = finding.Rank(list)
	return list[:min(len(list), maxHints)]
}

// wasOnlyEntrance reports whether a deleted object passed requests to a workload, and no other one of its kind does now.
func wasOnlyEntrance(s *lifecycle.Scene, kind string, deleted api.Fields, to api.Key) bool {
	leadsTo := explainerOf(kind).LeadsTo
	replaces := func(o *lifecycle.Object) bool { return leadsTo(s, o.Fields, to) }
	return leadsTo != nil && leadsTo(s, deleted, to) && !slices.ContainsFunc(s.In(kind, to.Namespace), replaces)
}

// explainerOf returns the explainer of a built-in kind, or else an empty one.
func explainerOf(kind string) lifecycle.Explainer {
	for _, k := range kinds.All() {
		if k.Table.Name == kind {
			return k.Explainer
		}
	}
	return lifecycle.Explainer{}
}
