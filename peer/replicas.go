package peer

import (
	"slices"

	"starling.dev/starling/api"
	deploymentkind "starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

// rejectEmptyReplicas applies [deploymentkind.CheckReplicas] to edits that are complete, and so include those of the new volumes.
func rejectEmptyReplicas(w *writes, edits []Edit) *api.Error {
	beginsEmpty := func(key api.Key) bool {
		return slices.ContainsFunc(edits, func(e Edit) bool {
			return e.Key == key && volume.Read(key, "", e.Fields, nil).Request.From == host.FromEmpty
		})
	}

	for _, e := range edits {
		mayAddPods := e.Kind == EditPatch || (e.Kind == EditApply && len(e.Fields.Keys("spec.volumes")) > 0)
		if !mayAddPods || e.Undo { // a rollback returns to replicas that have existed
			continue
		}

		before, after := w.after(e)
		if fault := deploymentkind.CheckReplicas(lifecycle.Edited{Key: e.Key, Before: before, After: after}, beginsEmpty); fault != nil {
			return fault
		}
	}
	return nil
}
