package admit

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// byName returns the built-in kinds by name.
var byName = sync.OnceValue(func() map[string]lifecycle.Kind {
	all := map[string]lifecycle.Kind{}
	for _, k := range builtin() {
		all[k.Table.Name] = k
	}
	return all
})

// Warnings returns the surprises in prepared edits, sorted. used is as in [lifecycle.Draft]. more adds warnings of the caller's
// own, and may be nil.
func Warnings(c lifecycle.Cluster, edits []peer.Edit, used func(api.Key) (int64, bool), more func(lifecycle.Edited) []string) []string {
	d := &lifecycle.Draft{Cluster: c, Kinds: byName(), Parse: kinds.Catalog().KeyFromString, Used: used}
	for _, e := range edits {
		d.Edits = append(d.Edits, edited(d, e))
	}

	var list []string
	for _, e := range d.Edits {
		if e.After == nil {
			list = append(list, volume.WarnOfDeletion(d, e)...)
			continue
		}

		for _, k := range builtin() {
			if k.Admission.Warn != nil {
				list = append(list, k.Admission.Warn(d, e)...)
			}
		}
		if more != nil {
			list = append(list, more(e)...)
		}
		if _, has := kinds.Catalog().FieldOf(e.Key.Kind, "status.address"); has && e.Undo && e.Before == nil {
			list = append(list, fmt.Sprintf("%s is created again, so it gets a new address; its name stays", e.Key))
		}
	}

	slices.Sort(list)
	return slices.Compact(list)
}

func edited(d *lifecycle.Draft, e peer.Edit) lifecycle.Edited {
	out := lifecycle.Edited{Key: e.Key, Given: e.Fields, Whole: e.Kind == peer.EditApply, Deletes: e.Kind == peer.EditDelete, Undo: e.Undo}
	if old := d.Live(e.Key); old != nil {
		out.Before = old.Fields
	}

	switch e.Kind {
	case peer.EditApply:
		out.After = e.Fields.Clone()
	case peer.EditPatch:
		out.After = out.Before.Clone()
		maps.Copy(out.After, e.Fields)
		for _, path := range e.Unset {
			delete(out.After, path)
		}
	}
	return out
}
