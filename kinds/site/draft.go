package site

import (
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// workloadKinds lists the kinds whose specs have the fields of a pod.
var workloadKinds = []string{"Deployment", "Job", "Pod"}

// byNamespace returns an index that lists the objects with a wanted spec under their namespace, and under anywhere.
func byNamespace(name string, wanted func(api.Fields) bool) lifecycle.Index {
	return lifecycle.Index{Name: name, Terms: func(o *lifecycle.Object) []string {
		if o.Deleted || !wanted(o.Fields) {
			return nil
		}
		return []string{o.Key.Namespace, anywhere}
	}}
}

// anywhere stands for all namespaces.
const anywhere = "*"

var (
	withAnySpec     = byNamespace("any spec", func(api.Fields) bool { return true })
	withHostNetwork = byNamespace("host network", hasHostNetwork)
	withSitePort    = byNamespace("ports of sites", func(f api.Fields) bool { return sitePortIn(f) != 0 })
)

// afterDraft returns the objects of some kinds that an index would list for a namespace after a change set, sorted by key. They have
// only their keys and fields.
func afterDraft(d *lifecycle.Draft, ix lifecycle.Index, namespace string, kinds ...string) (list []*lifecycle.Object) {
	specs := map[api.Key]api.Fields{}
	for _, kind := range kinds {
		for _, o := range ix.Find(d.Cluster, kind, namespace) {
			specs[o.Key] = o.Fields
		}
	}

	var edited lifecycle.Object
	for _, e := range d.Edits {
		if !slices.Contains(kinds, e.Key.Kind) || (e.After == nil && !e.Deletes) {
			continue
		}

		edited.Key, edited.Fields, edited.Deleted = e.Key, e.After, e.Deletes
		if ix.Has(&edited, namespace) {
			specs[e.Key] = e.After
		} else {
			delete(specs, e.Key)
		}
	}

	for _, key := range slices.SortedFunc(maps.Keys(specs), api.Key.Compare) {
		list = append(list, &lifecycle.Object{Key: key, Fields: specs[key]})
	}
	return list
}
