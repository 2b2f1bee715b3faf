package deployment

import (
	"strings"

	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

// UpcomingImages returns the images that a pod lacks for the rollout of its deployment. These are the images of the rollout's first pod,
// by digest once that has resolved them. There are none while that pod fails to get them.
func UpcomingImages(c lifecycle.Cluster, o, p *lifecycle.Object) (refs []string) {
	newest := int64(o.Revisions.Newest)
	if o.Results[StepPods].Phase != lifecycle.PhaseStarted || parentOf(p).Revision() == newest {
		return nil
	}

	for _, child := range currentPods(o, c) {
		first := child.Object
		if parentOf(first).Revision() == newest && first.Results["image"].Phase != lifecycle.PhaseFailed {
			return imagesLacking(p, first)
		}
	}
	return nil
}

// imagesLacking returns the images of another pod that a pod doesn't have.
func imagesLacking(p, other *lifecycle.Object) (refs []string) {
	own := fields.PodSpec(p.Fields).Containers()
	for name, container := range fields.PodSpec(other.Fields).Containers().All() {
		digest := pod.ResolvedDigest(other, name)
		switch {
		case digest == "" && container.Image() != own.Get(name).Image():
			refs = append(refs, container.Image())
		case digest != "" && digest != pod.ResolvedDigest(p, name):
			tag, _, _ := strings.Cut(container.Image(), "@")
			refs = append(refs, tag+"@"+digest)
		}
	}
	return refs
}
