package service

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/labels"
)

// termsOf returns the terms of a pod or of a service's selector. The parent counts as a label without a name.
func termsOf(namespace, parent string, of map[string]string) []labels.Term {
	terms := labels.Terms(namespace, of)
	if parent != "" {
		terms = append(terms, labels.Term{Scope: namespace, Value: parent})
	}
	return terms
}

func (p Pod) terms() []labels.Term { return termsOf(p.Namespace, p.Parent, p.Labels) }

func (s Spec) terms() []labels.Term { return termsOf(s.Namespace, s.Parent, s.Select) }

// podsOf returns the pods that a service selects, ready or not, sorted by key.
func (d *Directory) podsOf(s Spec) (list []Pod) {
	if s.Proxy.IsValid() {
		return nil
	}

	for _, k := range slices.SortedFunc(d.labelled.SelectedBy(s.terms()), api.Key.Compare) {
		if p := d.pods[k]; s.Selects(p) {
			list = append(list, p)
		}
	}
	return list
}

// selecting returns the services that select a pod, in no particular order.
func (d *Directory) selecting(p Pod) []api.Key {
	return slices.DeleteFunc(d.selectors.Selecting(p.terms()), func(k api.Key) bool { return !d.services[k].Selects(p) })
}
