// Package backend finds the pods behind a service or a deployment, for the findings of the kinds that lead to pods.
package backend

import (
	"iter"
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack/service"
)

// Pods is a list of pods, sorted by key.
type Pods []*lifecycle.Object

// Entry returns entry(o) for a service or a deployment, and computes it once for a scene. It must not be modified.
func Entry(s *lifecycle.Scene, o *lifecycle.Object, entry func(*lifecycle.Object) service.Spec) service.Spec {
	type memoKey api.Key
	return s.Memo(memoKey(o.Key), func() any { return entry(o) }).(service.Spec)
}

// Children returns the pods of a deployment, ready or not.
func Children(s *lifecycle.Scene, parent api.Key) Pods {
	return Of(s, service.Spec{Key: parent, Parent: parent.String()})
}

// Of returns the pods that a service selects, ready or not.
func Of(s *lifecycle.Scene, spec service.Spec) Pods {
	type memoKey api.Key
	key, byLabels, labels := spec.Key, spec.Parent == "", spec.Select // so that the whole spec is not moved to the heap
	return slices.Clone(s.Memo(memoKey(key), func() any {
		if byLabels {
			return slices.DeleteFunc(Labelled(s, key.Namespace, labels), func(o *lifecycle.Object) bool { return pod.IsOneOff(o.Fields) })
		}
		return childrenOf(s, key)
	}).(Pods))
}

// childrenOf returns the pods of a workload. It evaluates each of them.
func childrenOf(s *lifecycle.Scene, key api.Key) (list Pods) {
	if parent, ok := s.See(key); ok {
		for _, child := range s.Cluster.Children(parent.Object, parent.Kind.Table.Parent) {
			if !child.Object.Deleted {
				list = append(list, child.Object)
			}
		}
	}
	return list
}

// Labelled returns the pods of a namespace that have all the labels.
func Labelled(s *lifecycle.Scene, namespace string, labels map[string]string) (list Pods) {
	for _, key := range lifecycle.LabelledKeys(s.Cluster, "Pod", namespace, labels) {
		if seen, ok := s.See(key); ok { // the scene keeps its pods decoded, and the core does not
			list = append(list, seen.Object)
		}
	}
	return list
}

// Reporting yields the pods that have an observed finding with this code. It covers all namespaces, and pods that are being deleted.
func Reporting(s *lifecycle.Scene, code string) iter.Seq[*lifecycle.Object] {
	return s.Cluster.Find("Pod", func(o lifecycle.Outline) bool {
		return slices.ContainsFunc(s.Observed(o.Key), func(f finding.Finding) bool { return f.Code == code })
	})
}

// Serving returns the pods that accept connections, with whichever spec.
func (p Pods) Serving(s *lifecycle.Scene) Pods {
	type memoKey *lifecycle.Object
	return slices.DeleteFunc(slices.Clone(p), func(o *lifecycle.Object) bool {
		seen, ok := s.See(o.Key)
		if !ok || seen.Eval.Silent != "" {
			return true
		}

		current, graph := seen.Object, seen.Graph
		if old := pod.Vacates(current); old != "" && !s.Cluster.Member(old).Alive { // its results are those of a silent machine
			return true
		}
		return !s.Memo(memoKey(current), func() any { return accepts(current, graph) }).(bool)
	})
}

func accepts(o *lifecycle.Object, g *lifecycle.Graph) bool {
	if o.Results["ready"].Phase != lifecycle.PhaseDone {
		return false
	}
	entry := pod.Entry(o, g)
	return entry.Serving || entry.Outdated
}

// LastResort returns a clause that names a pod on a silent machine which still gets connections, or "". It is for pods of which
// none is among [Pods.Serving].
func (p Pods) LastResort(s *lifecycle.Scene) string {
	for _, o := range p {
		if seen, ok := s.See(o.Key); ok && seen.Eval.Silent != "" && pod.Serving(seen.Object, seen.Graph) {
			return "; " + o.Key.String() + " is tried as the last resort, and may still answer"
		}
	}
	return ""
}

// Keys returns the keys of the pods.
func (p Pods) Keys() (keys []api.Key) {
	for _, o := range p {
		keys = append(keys, o.Key)
	}
	return keys
}

// Pairs returns labels as sorted pairs such as app=web.
func Pairs(labels map[string]string) (pairs []string) {
	for name, value := range labels { // sorted below
		pairs = append(pairs, name+"="+value)
	}
	slices.Sort(pairs)
	return pairs
}

// Nearest returns a clause that names an existing label like the first wanted one that no pod has, or "". It names none of
// the pairs in except.
func Nearest(s *lifecycle.Scene, namespace string, want map[string]string, except ...string) string {
	index := s.Labelled(namespace)
	type memoKey string
	pairs := s.Memo(memoKey(namespace), func() any { return slices.Sorted(maps.Keys(index)) }).([]string)
	candidates := slices.DeleteFunc(slices.Clone(pairs), func(pair string) bool { return slices.Contains(except, pair) })
	for _, pair := range Pairs(want) {
		if index[pair] != nil {
			continue
		}
		if near := api.Nearest(pair, candidates); near != "" {
			return "; the nearest label that exists is " + near
		}
	}
	return ""
}
