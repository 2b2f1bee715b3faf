package site

import (
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// workloadKinds lists the kinds whose specs have the fields of a pod.
var workloadKinds = []string{"Deployment", "Job", "Pod"}

// afterDraft returns the objects of some kinds as a change set would leave them, sorted by key. They have only their keys and fields.
// An empty namespace stands for all.
func afterDraft(d *lifecycle.Draft, namespace string, kinds ...string) (list []*lifecycle.Object) {
	wanted := func(k api.Key) bool {
		return slices.Contains(kinds, k.Kind) && (namespace == "" || k.Namespace == namespace)
	}
	specs := map[api.Key]api.Fields{}
	for _, kind := range kinds {
		for o := range lifecycle.Find(d.Cluster, kind, func(o lifecycle.Outline) bool { return wanted(o.Key) }) {
			if !o.Deleted {
				specs[o.Key] = o.Fields
			}
		}
	}

	for _, e := range d.Edits {
		if e.Deletes {
			delete(specs, e.Key)
		} else if e.After != nil && wanted(e.Key) {
			specs[e.Key] = e.After
		}
	}

	for _, key := range slices.SortedFunc(maps.Keys(specs), api.Key.Compare) {
		list = append(list, &lifecycle.Object{Key: key, Fields: specs[key]})
	}
	return list
}
