package forks

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/projects/forks/confine"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// The result of a job that runs once, such as a migration, is part of the data. So such a job runs in a fork if the fork's data lacks
// that result, and only then.

// chooseJobs completes a draft for the jobs that run once. copies is the estimate of its data.
func (d *draft) chooseJobs(c *peer.Core, req *apiv1.ForkRequest, copies []*apiv1.VolumeSnapshot) {
	isInData := func(name string, spec api.Fields) bool {
		o, exists := c.Cluster(nil).Object(jobKey(d.settings.Source, name))
		if req.GetBeforeMs() != 0 && !d.existed && isReplacedSince(c, jobKey(d.settings.Source, name), req.GetBeforeMs()) {
			return !mountsEmpty(spec, copies) // its result is no longer known, and a second run could change the data to look at
		}
		return exists && req.GetData() != apiv1.ForkData_FORK_DATA_EMPTY && hasRunBefore(c, o, copies) && !mountsEmpty(spec, copies)
	}

	if !d.existed {
		for _, e := range d.edits {
			switch {
			case !runsOnce(c, e.Key, e.Fields):
			case isInData(e.Key.Name, e.Fields):
				e.Fields[job.FieldInherited] = api.Int(1)
			default:
				d.notes = append(d.notes, fmt.Sprintf("%s runs, since the data lacks its result", e.Key))
			}
		}
		return
	}

	for _, o := range confine.Objects(c, d.settings.Name) {
		isUnchanged := o.Fields.Int(job.FieldInherited) == int64(o.Revisions.Newest)
		if req.GetRefresh() && runsOnce(c, o.Key, o.Fields) && !(isUnchanged && isInData(o.Key.Name, o.Fields)) {
			again := api.Fields{job.FieldRun: api.Int(job.NextRun(o.Fields, o.Status()))}
			d.edits = merged([]peer.Edit{{Kind: peer.EditPatch, Key: o.Key, Fields: again}}, d.edits)
			d.notes = append(d.notes, fmt.Sprintf("%s runs again, on the new data", o.Key))
		}
	}
}

// isReplacedSince reports whether an object has got a revision since a time, or was deleted then. It must have existed before.
func isReplacedSince(c *peer.Core, key api.Key, ms int64) bool {
	var revs []crdt.Rev
	for _, o := range c.Incarnations(key) {
		revs = append(revs, o.Revs()...)
	}
	isEarlier := func(rev crdt.Rev) bool { return crdt.Millis(rev.Stamp) < ms }
	replaces := func(rev crdt.Rev) bool { return (rev.IsRev || rev.Deletes) && rev.Refused == "" && !isEarlier(rev) }
	return slices.ContainsFunc(revs, isEarlier) && slices.ContainsFunc(revs, replaces)
}

func jobKey(namespace, name string) api.Key {
	return api.Key{Kind: job.Kind().Table.Name, Namespace: namespace, Name: name}
}

func runsOnce(c *peer.Core, key api.Key, spec api.Fields) bool {
	return c.Catalog().Table(key.Kind).RunsToEnd && !job.RunsLater(spec)
}

// hasRunBefore reports whether the current revision of a job has succeeded, and had ended before all backups among some copies.
func hasRunBefore(c *peer.Core, o *lifecycle.Object, copies []*apiv1.VolumeSnapshot) bool {
	started, _ := job.Latest(o.Status())
	ended := started.UnixMilli()
	for _, p := range c.Cluster(nil).Children(o, c.Catalog().Table(o.Key.Kind).Parent) {
		ended = max(ended, p.Object.Results["container"].Finished.UnixMilli())
	}

	isOlder := func(v *apiv1.VolumeSnapshot) bool { return v.GetTimeMs() != 0 && v.GetTimeMs() < ended }
	return !o.Deleted && job.Done(o) && job.Completed(o) && !slices.ContainsFunc(copies, isOlder)
}

// mountsEmpty reports whether a spec mounts a volume that gets none of some copies.
func mountsEmpty(spec api.Fields, copies []*apiv1.VolumeSnapshot) bool {
	return slices.ContainsFunc(spec.Paths(), func(path string) bool {
		isCopy := func(v *apiv1.VolumeSnapshot) bool { return v.GetKey().GetName() == spec.String(path) }
		return api.Match("spec.containers.*.mounts.*.volume", path) && !slices.ContainsFunc(copies, isCopy)
	})
}

// keepResults keeps the patches of a lift from running the jobs again that have succeeded, in place. It returns notes about the others.
func keepResults(c *peer.Core, patches []peer.Edit) (notes []string) {
	for _, e := range patches {
		seen, exists := c.See(e.Key)
		switch {
		case !exists || seen.Object == nil || !runsOnce(c, e.Key, seen.Object.Fields):
		case hasRunBefore(c, seen.Object, nil):
			e.Fields[job.FieldInherited] = api.Int(int64(seen.Folded.Number()) + 1)
		default:
			notes = append(notes, fmt.Sprintf("%s has not succeeded, so it runs again, without the fence", e.Key))
		}
	}
	return notes
}
