package forks

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	projects "starling.dev/starling/internal/data/project"
	"starling.dev/starling/internal/spec/confine"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// The result of a job that runs once, such as a migration, is part of the data. So such a job runs in a fork if the fork's data lacks
// that result, and only then.

// chooseJobs completes a draft for the jobs that run once. copies is the estimate of its data.
func (d *draft) chooseJobs(c *peer.Core, req *apiv1.ForkRequest, copies []*apiv1.VolumeSnapshot) {
	isInData := func(name string) bool {
		o, exists := c.Cluster(nil).Object(jobKey(d.settings.Source, name))
		return exists && req.GetData() != apiv1.ForkData_FORK_DATA_EMPTY && hasRunBefore(o, copies)
	}

	if !d.existed {
		for _, e := range d.edits {
			switch {
			case !runsOnce(c, e.Key, e.Fields):
			case isInData(e.Key.Name):
				e.Fields[job.FieldInherited] = api.Int(1)
			default:
				d.notes = append(d.notes, fmt.Sprintf("%s runs, since the data lacks its result", e.Key))
			}
		}
		return
	}

	for _, o := range confine.Objects(c, d.settings.Name) {
		isUnchanged := o.Fields.Int(job.FieldInherited) == int64(o.Revisions.Newest)
		if req.GetRefresh() && runsOnce(c, o.Key, o.Fields) && !(isUnchanged && isInData(o.Key.Name)) {
			again := api.Fields{job.FieldRun: api.Int(job.NextRun(o.Fields, o.Status()))}
			d.edits = merged([]peer.Edit{{Kind: peer.EditPatch, Key: o.Key, Fields: again}}, d.edits)
			d.notes = append(d.notes, fmt.Sprintf("%s runs again, on the new data", o.Key))
		}
	}
}

func jobKey(namespace, name string) api.Key {
	return api.Key{Kind: job.Kind().Table.Name, Namespace: namespace, Name: name}
}

func runsOnce(c *peer.Core, key api.Key, spec api.Fields) bool {
	return c.Catalog().Table(key.Kind).RunsToEnd && !projects.RunsLater(spec)
}

// hasRunBefore reports whether the current revision of a job has succeeded, in a run that is older than all backups among some copies.
func hasRunBefore(o *lifecycle.Object, copies []*apiv1.VolumeSnapshot) bool {
	started, _ := job.Latest(o.Status())
	isOlder := func(v *apiv1.VolumeSnapshot) bool { return v.GetTimeMs() != 0 && v.GetTimeMs() < started.UnixMilli() }
	return !o.Deleted && job.Done(o) && job.Completed(o) && !slices.ContainsFunc(copies, isOlder)
}

// keepResult keeps a patch from running a job again that has succeeded, in place.
func keepResult(c *peer.Core, e peer.Edit) {
	if seen, ok := c.See(e.Key); ok && runsOnce(c, e.Key, seen.Object.Fields) && hasRunBefore(seen.Object, nil) {
		e.Fields[job.FieldInherited] = api.Int(int64(seen.Folded.Number()) + 1)
	}
}
