package server

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/volumes/record"
)

// volumeWarnings describes the surprises for the data in edits that have not been written yet.
func (s *Server) volumeWarnings(ctx context.Context, edits []peer.Edit) []string {
	edits = slices.DeleteFunc(slices.Clone(edits), func(e peer.Edit) bool {
		return e.Kind != peer.EditApply || !volume.Is(e.Key) && !pod.HasVolumes(e.Fields)
	})
	var list []string
	sizes := map[api.Key][2]int64{} // before and after
	if len(edits) == 0 || s.read(ctx, func(c *peer.Core) *api.Error {
		for _, e := range edits {
			needs := []lifecycle.Need{{Key: e.Key, Fields: e.Fields}}
			if old, ok := c.See(e.Key); ok && !old.Object.Deleted && old.Kind.Needs != nil && !volume.Is(e.Key) {
				needs, list = old.Kind.Needs(e.Key, e.Fields), append(list, renamedVolumes(e, old.Object.Fields)...)
			}
			for _, n := range needs {
				if v, ok := c.See(n.Key); ok && !v.Object.Deleted && volume.Is(n.Key) && n.Fields != nil {
					sizes[n.Key] = [2]int64{v.Object.Fields.Bytes("spec.size"), n.Fields.Bytes("spec.size")}
				}
			}
		}
		return nil
	}) != nil {
		return nil
	}
	data := sync.OnceValue(func() []*apiv1.VolumeData {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		got, _ := s.Volumes(ctx, &apiv1.VolumesRequest{}) // a warning must not hold up the write
		return got.GetData()
	})
	for key, size := range sizes {
		list = append(list, resized(key, size[0], size[1], data)...)
	}
	slices.Sort(list)
	return list
}

// resized warns if a volume loses its size, or gets too small for its data.
func resized(key api.Key, from, to int64, data func() []*apiv1.VolumeData) []string {
	switch {
	case to >= from:
		return nil
	case to == 0:
		return []string{fmt.Sprintf("%s keeps its limit of %s until it moves, and nothing reports when it is full; give it a larger size instead", key, api.FormatBytes(from))}
	}
	for _, d := range data() {
		if keyOf(d.GetKey()) == key && d.GetRole() == string(record.Home) && d.GetUsed() >= to {
			return []string{fmt.Sprintf("%s holds %dMi, so its pods can't write with a size of %s", key, d.GetUsed()>>20, api.FormatBytes(to))}
		}
	}
	return nil
}

// renamedVolumes warns if an edit both drops and adds entries of spec.volumes.
func renamedVolumes(e peer.Edit, old api.Fields) (list []string) {
	before, after := old.Keys("spec.volumes"), e.Fields.Keys("spec.volumes")
	added := slices.IndexFunc(after, func(name string) bool { return !slices.Contains(before, name) })
	for _, name := range before {
		if added >= 0 && !slices.Contains(after, name) {
			list = append(list, fmt.Sprintf("%s: the volume %s does not get the data of %s, which is kept under its old name", e.Key, after[added], name))
		}
	}
	return list
}
