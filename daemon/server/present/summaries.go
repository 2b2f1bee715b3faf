package present

import (
	"math"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer/engine"
)

const (
	// maxSinglePods is the number of pods without a workload from which those of a namespace are folded.
	maxSinglePods = 50
	// maxNamedPods is the number of pods that a group names.
	maxNamedPods = 24
)

// Apps returns the summaries of the deployments, jobs and single pods among some objects.
func Apps(e *explain.Explainer, urls *URLs, all []engine.Seen) []*apiv1.Summary {
	workloads := slices.DeleteFunc(slices.Clone(all), func(s engine.Seen) bool { return !s.Kind.Table.IsWorkload() })
	return summaries(e, urls, workloads, maxNamedPods)
}

// Summary returns the summary of one object, which names all its pods.
func Summary(e *explain.Explainer, urls *URLs, s engine.Seen, pods []engine.Seen) *apiv1.Summary {
	return summaries(e, urls, append([]engine.Seen{s}, pods...), math.MaxUint32)[0]
}

// summaries returns the summaries of some objects, sorted. The pods of a workload are folded into its summary, in groups that
// name at most maxNamed each.
func summaries(e *explain.Explainer, urls *URLs, all []engine.Seen, maxNamed uint32) (list []*apiv1.Summary) {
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

	podFails, podsOf := map[*apiv1.Summary]bool{}, map[*apiv1.Summary][]engine.Seen{}
	for _, s := range pods {
		key := s.Object.Key
		owner := byKey[explain.OwnerOf(s)]
		switch rest := (api.Key{Kind: key.Kind, Namespace: key.Namespace}); {
		case owner != nil:
		case singles[key.Namespace] < maxSinglePods:
			owner = summaryOf(e, s)
			byKey[key] = owner
		case byKey[rest] == nil:
			owner = &apiv1.Summary{Object: &apiv1.Object{Key: rpc.KeyTo(rest)}}
			byKey[rest] = owner
		default:
			owner = byKey[rest]
		}
		addPod(e, owner, s, maxNamed)
		podFails[owner] = podFails[owner] || inTrouble(s)
		if !s.Object.Deleted {
			podsOf[owner] = append(podsOf[owner], s)
		}
	}

	for key, summary := range byKey {
		if key.Name == "" {
			summary.State = stateOfPods(summary, podFails[summary])
		} else if s, ok := e.See(key); ok {
			summary.State, summary.Urls = stateOf(s, summary, podFails[summary]), urls.Of(s.Object)
			if s.Kind.Table.IsWorkload() {
				summary.Images, summary.Fork = imagesOf(s, podsOf[summary]), forkOf(e, key.Namespace)
			}
			if summary.State == api.TargetReady && urls.anyClosed(summary.Urls) {
				summary.State = site.PhaseMaintenance
			}
		}
		list = append(list, summary)
	}
	slices.SortFunc(list, func(a, b *apiv1.Summary) int {
		return rpc.KeyOf(a.GetObject().GetKey()).Compare(rpc.KeyOf(b.GetObject().GetKey()))
	})
	return list
}

// forkOf describes the fork that a namespace is, or returns nil.
func forkOf(e *explain.Explainer, namespace string) *apiv1.ForkInfo {
	s, exists := e.See(fork.Key(namespace))
	if !exists || s.Object.Deleted {
		return nil
	}
	f, is := fork.Read(namespace, s.Object.Fields)
	if !is {
		return nil
	}

	info := &apiv1.ForkInfo{Source: f.Source, Allow: s.Object.Fields.Strings(fork.FieldAllow)}
	if !f.Ends.IsZero() {
		info.EndsMs = f.Ends.UnixMilli()
	}
	return info
}

// scalingFields decide the number of a deployment's pods.
var scalingFields = []string{"spec.replicas", "spec.perMachine", "spec.scale.max", "spec.scaling"}

func summaryOf(e *explain.Explainer, s engine.Seen) *apiv1.Summary {
	o, table := Object(s), s.Kind.Table
	o.Phase = observedPhase(e, s)
	out := &apiv1.Summary{Object: o, Severity: severityOf(e, s)}

	switch {
	case table.HoldsValues:
		o.Fields, o.Status = nil, nil
	case table.IsWorkload():
		out.Wanted = uint32(api.Fields(o.Status).Int("status.replicas"))
		keep := slices.Concat(table.Columns, scalingFields)
		for _, name := range api.Fields(o.Fields).Keys("spec.containers") {
			keep = append(keep, imagePath(name))
		}
		o.Fields, o.Status = only(o.Fields, keep), only(o.Status, keep)
	}
	return out
}

func imagePath(container string) string { return api.Join("spec", "containers", container, "image") }

// imagesOf returns the images of a workload's spec. After a failed rollout, it returns those of its pods, which have gone back.
func imagesOf(s engine.Seen, pods []engine.Seen) (images []string) {
	sources := []engine.Seen{s}
	if len(pods) > 0 && s.Eval.Trouble().Code == api.RolledBack {
		sources = pods
	}

	for _, source := range sources {
		for _, name := range source.Object.Fields.Keys("spec.containers") {
			if image := source.Object.Fields.String(imagePath(name)); !slices.Contains(images, image) {
				images = append(images, image)
			}
		}
	}
	return images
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
func addPod(e *explain.Explainer, to *apiv1.Summary, s engine.Seen, maxNamed uint32) {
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
	if isReady(s) {
		to.Ready++
	}
	if to.GetObject().GetKey().GetKind() == s.Object.Key.Kind && s.Eval.Goal != api.TargetStopped && phase != "completed" {
		to.Wanted++ // a single pod
	}
	if group.Count > maxNamed {
		return
	}

	status := s.Object.Status()
	pod := &apiv1.GroupedPod{Name: s.Object.Key.Name, Machine: status.String("status.machine")}
	if s.Folded != nil {
		pod.CreatedMs = crdt.Millis(s.Folded.Began())
	}
	for _, name := range status.Keys("status.containers") {
		pod.Restarts += status.Int(api.Join("status", "containers", name, "restarts"))
	}
	group.First = append(group.First, pod)
}

func severityOf(e *explain.Explainer, s engine.Seen) string {
	return finding.Worst(e.Findings(s.Object.Key)).String()
}
