package engine

import (
	"slices"

	"starling.dev/starling/api"
)

// Gone returns the keys of the deleted objects of a namespace, sorted. It leaves out pods, of which there may be very many.
//
// Deprecated: Nothing calls it.
func Gone(q Queries, namespace string) (keys []api.Key) {
	for ref, t := range q.e.table.objects {
		if ref.Namespace == namespace && !t.kind.Table.HasContainers && (t.life == 0 || t.gone) {
			keys = append(keys, api.Key(ref))
		}
	}
	slices.SortFunc(keys, api.Key.Compare)
	return keys
}
