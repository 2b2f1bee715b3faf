package engine

import (
	"slices"

	"starling.dev/starling/kinds/level"
	"starling.dev/starling/lifecycle"
)

// UpToDate reports whether all machines have the feature level of this program. Many evaluations ask, so the answer is cached.
func (v *view) UpToDate() bool {
	if v.e.table.upToDate == nil {
		v.e.table.upToDate = new(!slices.ContainsFunc(v.Objects("Machine"), func(m *lifecycle.Object) bool {
			return v.Belongs(m.Key.Name) && level.Lacks(m.Results[inventoryStep].Outputs, level.Latest())
		}))
	}
	return *v.e.table.upToDate
}

const inventoryStep = "inventory"
