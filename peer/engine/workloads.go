package engine

import (
	"slices"

	"starling.dev/starling/api"
)

// Workloads returns the names of the objects that run containers and have no parent, sorted. It includes those that are gone.
func (q Queries) Workloads() (keys []api.Key) {
	for ref, t := range q.e.table.objects { // sorted below
		if t.life != 0 && t.parent == "" && (t.kind.Table.HasContainers || t.kind.Rollout != nil) {
			keys = append(keys, api.Key(ref))
		}
	}
	slices.SortFunc(keys, api.Key.Compare)
	return keys
}
