package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

// missingImage returns the reason to give up on a pod whose image does not exist, or "". Failures from before the rollout
// prove nothing, since the image may have been loaded since, or its name corrected.
func (w *watcher) missingImage(ctx context.Context, workloads, pods []*apiv1.ObjectState) string {
	if !w.FailOnMissingImage {
		return ""
	}

	for _, p := range pods {
		o, step := p.GetObject(), imageMiss(p)
		if step.GetFailures() < attempts || step.GetFailures() == w.misses[o.GetId()] {
			continue
		}
		if isWanted(o, workloads) && !w.mayBeUnreachable(ctx, o) {
			return fmt.Sprintf("%s can't start: %s", client.KeyOf(o.GetKey()), step.GetMessage())
		}
	}
	return ""
}

// imageMiss returns the step that has not found a pod's image, or nil.
func imageMiss(p *apiv1.ObjectState) *apiv1.StepStatus {
	for _, s := range p.GetSteps() {
		if s.GetCode() == api.ImageNotFound && s.GetState() == "retrying" {
			return s
		}
	}
	return nil
}

// isWanted reports whether one of the workloads still asks for the images of a pod.
func isWanted(p *apiv1.Object, workloads []*apiv1.ObjectState) bool {
	return !p.GetDeleting() && slices.ContainsFunc(workloads, func(s *apiv1.ObjectState) bool {
		return slices.Equal(imagesOf(s.GetObject()), imagesOf(p))
	})
}

// mayBeUnreachable reports whether a pod's image has no registry, and may be on a machine that does not answer.
func (w *watcher) mayBeUnreachable(ctx context.Context, p *apiv1.Object) bool {
	if !slices.ContainsFunc(imagesOf(p), func(image string) bool { return strings.HasPrefix(image, "localhost/") }) {
		return false
	}
	got, err := w.Peer.Status(ctx, &apiv1.StatusRequest{Key: p.GetKey()})
	return err != nil || len(got.GetView().GetUnreachable()) > 0
}

func imagesOf(o *apiv1.Object) (images []string) {
	spec := api.Fields(o.GetFields())
	for _, name := range spec.Keys("spec.containers") {
		images = append(images, spec.String(api.Child("spec.containers", name)+".image"))
	}
	return images
}
