package deployment

import (
	"maps"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

var fieldRestore, fieldHalted = volume.RestoreFields(LoopDeployment)

// podsLeft is the derived field that exists while a restore waits for pods. That includes those of silent machines, which might
// return and migrate the restored data.
const podsLeft = "podsLeft"

func deriveRestore(o *lifecycle.Object, c lifecycle.Cluster, fields api.Fields) {
	volume.DeriveRestore(o, c, fields)
	if fields.Has(volume.DerivedRestore) && len(c.Children(o, LoopDeployment)) > 0 {
		fields[podsLeft] = "true"
	}
}

// halt deletes all pods for a restore. Unlike a stop at rest, it keeps the digests of the revisions.
func (d *deployment) halt() (lifecycle.Outputs, []lifecycle.Child, error) {
	var children []lifecycle.Child
	for _, s := range d.slots {
		children = append(children, lifecycle.Child{Key: d.key(s.index), Slot: s.index, Delete: true, Note: "data is being restored"})
	}

	out := d.in.Previous.Clone()
	maps.DeleteFunc(out, func(path, _ string) bool { return api.Below(path, "status.slots") || path == fieldHalted.Path })
	delete(out, fieldNext)
	out[fieldProofs] = api.List() // they were made with other data, and only the restored revision may run on this
	out["status.ready"], out["status.updated"] = api.Int(0), api.Int(0)

	id, message := volume.Halts(d.in.Fields)
	if d.in.Fields.Has(podsLeft) {
		return out, children, &lifecycle.Pending{Message: volume.Stopping}
	}
	out[fieldHalted.Path] = api.Str(id)
	return out, nil, &lifecycle.Pending{Message: message}
}
