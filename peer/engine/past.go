package engine

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
)

// DeletedOutputs implements [lifecycle.View].
func (v *view) DeletedOutputs(key api.Key, step string) (list []api.Fields) {
	for _, o := range slices.Backward(v.e.table.replica.State().Incarnations(crdt.Ref(key))) {
		if r, ok := o.Register(step); ok && o.Deleted() {
			list = append(list, r.Outputs)
		}
	}
	return list
}
