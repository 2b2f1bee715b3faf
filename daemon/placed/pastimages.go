package placed

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	timed "starling.dev/starling/feature/volumes/history"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
)

// pastImages returns the images that a fork of an earlier time may need. It thins a workload's revisions out like the snapshots of its
// project's volumes, as if each had been taken before the next revision.
func pastImages(c *peer.Core) (refs []string) {
	lengths := map[string]time.Duration{}
	for _, o := range c.Objects(volume.Key("", "").Kind) {
		if !o.Deleted {
			lengths[o.Key.Namespace] = max(lengths[o.Key.Namespace], volume.History(o.Fields))
		}
	}

	for _, key := range c.Workloads() {
		if length := lengths[key.Namespace]; length > 0 {
			refs = append(refs, imagesWithin(c, key, length)...)
		}
	}
	return refs
}

func imagesWithin(c *peer.Core, key api.Key, length time.Duration) (refs []string) {
	now := c.Cluster(nil).Now()
	for _, o := range c.Incarnations(key) {
		revs := slices.DeleteFunc(o.Revs(), func(rev crdt.Rev) bool { return (!rev.IsRev && !rev.Deletes) || rev.Refused != "" })
		reigns := make([]timed.Snapshot, len(revs))
		for i, rev := range revs {
			reigns[i] = timed.Snapshot{ID: int64(i), Time: time.UnixMilli(crdt.Millis(rev.Stamp)), Until: now, Tags: []string{"revision"}}
			if i > 0 {
				reigns[i-1].Until = reigns[i].Time
			}
		}

		for _, s := range slices.Backward(timed.Surplus(reigns, now, length)) {
			revs = slices.Delete(revs, int(s.ID), int(s.ID)+1)
		}
		refs = append(refs, peer.ImagesOf(c, o, slices.DeleteFunc(revs, func(rev crdt.Rev) bool { return rev.Deletes }))...)
	}
	return refs
}
