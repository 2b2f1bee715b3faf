package rollback

import (
	"fmt"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// pinImages keeps a tag that has moved from bringing the newer program back. Workloads know the digests of their last
// revisions. For any other, it writes the digest of an earlier pod into the edit's image, or else returns a warning.
func pinImages(c *peer.Core, e peer.Edit) (warnings []string) {
	now, exists := c.Cluster(nil).Object(e.Key)
	if exists && !now.Deleted && knowsDigests(now, c.Catalog().Table(e.Key.Kind), e.Restores) {
		return nil
	}

	for _, container := range e.Fields.Keys("spec.containers") {
		path := api.Child("spec.containers", container) + ".image"
		image := e.Fields.String(path)
		isPinned := strings.Contains(image, "@") || e.Fields.Has(api.Child(update.Images, container))
		if isPinned || (exists && now.Fields.String(path) != image) {
			continue // the newer program has another name
		}
		if digest := earlierDigest(c, e, container); digest != "" {
			e.Fields[path] = api.Str(image + "@" + digest)
			continue
		}
		warnings = append(warnings, fmt.Sprintf("%s resolves the tag %s again; if that has moved, the newer program runs on the restored data",
			e.Key, image))
	}
	return warnings
}

func knowsDigests(o *lifecycle.Object, kind api.Table, revision uint64) bool {
	status := o.Status()
	ranOnlyOne := status.Has("status.running") && len(status.Keys(api.LoopStatus(pod.LoopImage)+".digests")) == 0
	return ranOnlyOne || len(pod.DigestsAt(status, pod.DigestLoop(kind), revision)) > 0
}

// earlierDigest returns the digest of a container in the workload's last pod from before the revision was replaced, or "".
func earlierDigest(c *peer.Core, e peer.Edit, container string) (digest string) {
	path := api.Child("spec.containers", container) + ".image"
	var last lifecycle.Result
	for _, o := range c.Objects(podKind) {
		r := o.Results["image"]
		isEarlier := o.Fields.String(engine.FieldParent) == e.Key.String() && uint64(o.Fields.Int("spec.parent.revision")) <= e.Restores
		if isEarlier && o.Fields[path] == e.Fields[path] && !r.Untrusted && r.Finished.After(last.Finished) {
			last = r
		}
	}
	return last.Outputs.String(api.Child("status.images", container))
}
