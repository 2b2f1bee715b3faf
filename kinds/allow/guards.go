package allow

import (
	"slices"

	"starling.dev/starling/internal/labels"
	"starling.dev/starling/lifecycle"
)

// guards returns the Allows of a namespace that are for connections between pods. The list must not be modified.
func guards(s *lifecycle.Scene, namespace string) []*lifecycle.Object {
	type memoKey string
	return s.Memo(memoKey(namespace), func() any {
		return slices.DeleteFunc(slices.Clone(s.In(table.Name, namespace)), isOutside)
	}).([]*lifecycle.Object)
}

// guardsSelecting returns those guards of a namespace that select an object at one end, spec.from or spec.to, sorted by key.
func guardsSelecting(s *lifecycle.Scene, namespace, end string, o *lifecycle.Object) (list []*lifecycle.Object) {
	all := guards(s, namespace)
	if len(all) == 0 {
		return nil
	}

	type memoKey struct{ namespace, end string }
	index := s.Memo(memoKey{namespace, end}, func() any {
		index := labels.Index[int]{}
		for i, a := range all {
			index.AddSelector(i, labels.Terms("", allowSide(a, end).Labels))
		}
		return index
	}).(labels.Index[int])

	candidates := index.Selecting(labels.Terms("", o.Fields.Map("spec.labels")))
	slices.Sort(candidates)
	for _, i := range candidates {
		if selects(allowSide(all[i], end), o) {
			list = append(list, all[i])
		}
	}
	return list
}
