package destruction

import (
	"fmt"
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/projects/forks/confine"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
)

// beginnings returns a line for each deleted object that an edit creates again without its data, while that is still kept. A program
// would then start empty, or with a password that its data doesn't know.
func (r Request) beginnings(c *peer.Core, e peer.Edit) (list []string) {
	if e.Undo || (e.Kind != peer.EditApply && e.Kind != peer.EditPatch) {
		return nil
	}

	for _, key := range append(emptyVolumes(c, e), peer.KeptImageVolumes(c, e.Key)...) {
		if d, isKept := peer.KeptDeletion(c, key); isKept && !api.Fields(d.Object.Values()).Bool(volume.FieldDisposable) {
			const format = "%s was deleted, and will begin empty; to get its data back, first run `peer rollback %[1]s`"
			list = append(list, fmt.Sprintf(format, key))
		}
	}
	if secret.Is(e.Key) {
		if _, isKept := peer.KeptDeletion(c, e.Key); isKept && (r.generates(e) || r.deploys(c)) {
			const format = "%s was deleted, and will get new values; to get the old ones back, first run `peer rollback %[1]s`"
			list = append(list, fmt.Sprintf(format, e.Key))
		}
	}
	return append(list, hiddenFiles(c, e)...)
}

// hiddenFiles returns a line for each VOLUME of an image whose files a new mount would hide from their program.
func hiddenFiles(c *peer.Core, e peer.Edit) (list []string) {
	if !c.Catalog().Table(e.Key.Kind).IsWorkload() {
		return nil
	}

	cluster := c.Cluster(nil)
	for _, v := range volume.WithImageFiles(cluster, e.Key) {
		for _, user := range cluster.Users(v.Key) {
			if !pod.WaitsForImageVolume(user, cluster) { // the files are disposable
				continue
			}
			for _, dir := range pod.CoveredImageVolumes(user, e.Fields) {
				const format = "%s will not find its files in %s any more, since a new mount hides them; they stay in %s. " +
					"To keep using them, save them with `peer cp` first, and copy them back afterwards"
				list = append(list, fmt.Sprintf(format, e.Key, dir, v.Key))
			}
		}
	}
	return list
}

// deploys reports whether a change set applies a workload. The values of its secrets may then be a file's defaults, or random values
// that the client has made.
func (r Request) deploys(c *peer.Core) bool {
	return slices.ContainsFunc(r.Edits, func(e peer.Edit) bool {
		return e.Kind == peer.EditApply && c.Catalog().Table(e.Key.Kind).IsWorkload()
	})
}

// emptyVolumes returns the volumes that an edit creates without data, unless they exist.
func emptyVolumes(c *peer.Core, e peer.Edit) (keys []api.Key) {
	if volume.Is(e.Key) && e.FirstData.From == "" {
		return []api.Key{e.Key}
	}

	spec := e.Fields
	if e.Kind == peer.EditPatch && c.Catalog().Table(e.Key.Kind).IsWorkload() {
		spec = confine.Written(c, e.Key).Clone()
		maps.Copy(spec, e.Fields)
	}
	if !pod.HasVolumes(spec) {
		return nil
	}
	for _, need := range peer.Needs(c, e.Key, spec) {
		if need.Fields != nil {
			keys = append(keys, need.Key)
		}
	}
	return keys
}

// generates reports whether the completed edit of a secret has a value that the change set's author has not given.
func (r Request) generates(completed peer.Edit) bool {
	for _, name := range completed.Fields.Keys(secret.Values) {
		gives := func(e peer.Edit) bool { return e.Key == completed.Key && e.Fields.Has(api.Child(secret.Values, name)) }
		if !slices.ContainsFunc(r.Edits, gives) {
			return true
		}
	}
	return false
}
