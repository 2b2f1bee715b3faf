package present

import (
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/explain"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

const (
	// maxSinglePods is the number of pods without a workload from which those of a namespace are folded.
	maxSinglePods = 50
	// maxNamedPods is the number of pods that a group names.
	maxNamedPods = 24
)

// summaries returns the summaries of some objects, sorted. The pods of a workload are folded into its summary.
func summaries(e *explain.Explainer, all []engine.Seen) (list []*apiv1.Summary) {
	byKey, singles := map[api.Key]*apiv1.Summary{}, map[string]int{}
	var pods []engine.Seen
	for _, s := range all {
		if !s.Kind.Table.HasContainers {
			byKey[s.Object.Key] = summaryOf(e, s)
			continue
		}

		pods = append(pods, s)
		if explain.OwnerOf(s) == s.Object.Key {
			singles[s.Object.Key.Namespace]++
		}
	}

	for _, s := range pods {
		key := s.Object.Key
		owner := byKey[explain.OwnerOf(s)]
		switch rest := (api.Key{Kind: key.Kind, Namespace: key.Namespace}); {
		case owner != nil:
		case singles[key.Namespace] < maxSinglePods:
			owner = summaryOf(e, s)
			byKey[key] = owner
		case byKey[rest] == nil:
			owner = &apiv1.Summary{Object: &apiv1.Object{Key: wire.KeyTo(rest)}}
			byKey[rest] = owner
		default:
			owner = byKey[rest]
		}
		addPod(e, owner, s)
	}

	for _, summary := range byKey {
		list = append(list, summary)
	}
	slices.SortFunc(list, func(a, b *apiv1.Summary) int {
		return wire.KeyOf(a.GetObject().GetKey()).Compare(wire.KeyOf(b.GetObject().GetKey()))
	})
	return list
}

func summaryOf(e *explain.Explainer, s engine.Seen) *apiv1.Summary {
	o, table := Object(s), s.Kind.Table
	o.Phase = observedPhase(e, s)

	switch {
	case table.HoldsValues:
		o.Fields, o.Status = nil, nil
	case table.HasContainers || table.Children != "":
		keep := slices.Clone(table.Columns)
		for _, name := range api.Fields(o.Fields).Keys("spec.containers") {
			keep = append(keep, api.Join("spec", "containers", name, "image"))
		}
		o.Fields, o.Status = only(o.Fields, keep), only(o.Status, keep)
	}
	return &apiv1.Summary{Object: o, Severity: severityOf(e, s)}
}

func only(fields map[string]string, paths []string) map[string]string {
	kept := map[string]string{}
	for _, path := range paths {
		if value, ok := fields[path]; ok {
			kept[path] = value
		}
	}
	return kept
}

// observedPhase returns the phase of an object, or the word that its machine has for it, such as "asleep".
func observedPhase(e *explain.Explainer, s engine.Seen) string {
	for _, f := range e.Findings(s.Object.Key) {
		if f.Phase != "" && f.Object == s.Object.Key && s.Eval.Verdict == lifecycle.Converged {
			return f.Phase
		}
	}
	return explain.Phase(s)
}

// addPod counts a pod in the group of its state.
func addPod(e *explain.Explainer, to *apiv1.Summary, s engine.Seen) {
	verdict, phase, severity := string(s.Eval.Verdict), observedPhase(e, s), severityOf(e, s)
	revision := s.Object.Fields.Int("spec.parent.revision")
	i := slices.IndexFunc(to.Pods, func(g *apiv1.PodGroup) bool {
		return g.Verdict == verdict && g.Phase == phase && g.Severity == severity && g.Revision == revision
	})
	if i < 0 {
		i, to.Pods = len(to.Pods), append(to.Pods, &apiv1.PodGroup{Verdict: verdict, Phase: phase, Severity: severity, Revision: revision})
	}

	group := to.Pods[i]
	group.Count++
	if group.Count > maxNamedPods {
		return
	}

	status := s.Object.Status()
	pod := &apiv1.GroupedPod{Name: s.Object.Key.Name, Machine: status.String("status.machine")}
	for _, name := range status.Keys("status.containers") {
		pod.Restarts += status.Int(api.Join("status", "containers", name, "restarts"))
	}
	group.First = append(group.First, pod)
}

func severityOf(e *explain.Explainer, s engine.Seen) string {
	return finding.Worst(e.Findings(s.Object.Key)).String()
}
