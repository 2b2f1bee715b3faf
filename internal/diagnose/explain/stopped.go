package explain

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

// isTrouble reports whether a finding describes an unintended failure.
func isTrouble(f finding.Finding) bool {
	return !f.Intended && (f.Severity >= finding.Warning || f.Figures[finding.FigureDoubt] != "" || f.Figures["line"] != "")
}

// stoppedWorkloads reports the workloads beside some pods that a person has lately stopped or scaled to 0, the latest first.
// The pods may need one without ever connecting to it, as with the worker of a queue.
func stoppedWorkloads(e *Explainer, related []engine.Seen, chain []Link) (list []finding.Finding) {
	if !includesPod(related) {
		return nil
	}

	told := map[api.Key]bool{}
	for _, s := range related {
		told[s.Object.Key] = true
	}
	for _, l := range chain {
		if next, err := nextOf(l.Of, l.Link); err == nil {
			told[next] = true
		}
	}

	for _, k := range kinds.All() {
		if k.Table.Children == "" && !k.Table.HasContainers {
			continue
		}
		mayBeOff := func(o lifecycle.Outline) bool {
			return o.Key.Namespace == related[0].Object.Key.Namespace && o.Parent == "" && (o.MayBeStopped || k.Table.Children != "")
		}
		for o := range lifecycle.Find(e.scene.Cluster, k.Table.Name, mayBeOff) {
			if o.Deleted || told[o.Key] || e.hidden(o.Key) {
				continue
			}
			if a, what := lastStop(e, o); isPerson(a.author) && e.scene.Now.Sub(a.at) < recentChange {
				list = append(list, finding.Finding{
					Object: o.Key, Code: finding.StoppedBeside, Severity: finding.Notice, Since: a.at, Remedy: a.undo,
					Sentence: fmt.Sprintf("%s %s %s ago, and pods of the namespace may need its work", a.author, what, e.scene.Ago(a.at)),
				})
			}
		}
	}

	slices.SortStableFunc(list, func(a, b finding.Finding) int { return b.Since.Compare(a.Since) })
	return list[:min(len(list), maxHints)]
}

// lastStop returns the act that has stopped a workload or scaled it to 0, and words for it. The act is zero if there is none.
func lastStop(e *Explainer, o *lifecycle.Object) (a act, what string) {
	const replicas = "spec.replicas"
	if o.Fields.String("lifecycle.target") == api.TargetStopped {
		s, _ := e.see(o.Key)
		a, _ = e.switchedOff(s)
		return a, "stopped " + o.Key.String()
	}
	if o.Fields[replicas] != api.Int(0) || o.Fields.Has("spec.scaling") {
		return a, ""
	}

	if s, _ := e.see(o.Key); s.Folded != nil {
		a, _ = lastAct(s.Folded, func(r crdt.Rev) bool {
			return len(r.Parents) > 0 && slices.ContainsFunc(r.Ops, func(op crdt.Op) bool { return op.Path == replicas })
		})
	}
	a.undo = finding.Run("If it should work, run %s.", fmt.Sprintf("peer scale %s 1", o.Key))
	return a, fmt.Sprintf("scaled %s to 0", o.Key)
}
