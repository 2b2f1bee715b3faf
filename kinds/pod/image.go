package pod

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/internal/digests"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/lifecycle"
)

// fieldStale maps each container whose tag could not be resolved again to the registry's failure.
const fieldStale = "status.loops." + LoopImage + ".stale"

// StaleImages describes the containers of a pod that run their machine's image, because their tag could not be resolved again.
func StaleImages(status api.Fields) (list []string) {
	for _, name := range status.Keys(fieldStale) {
		cause := status.String(api.Child(fieldStale, name))
		list = append(list, fmt.Sprintf("container %s runs the image that its machine had, which may be outdated: %s", name, cause))
	}
	return list
}

// imageReads are the fields that the step image reads.
type imageReads struct {
	// Spec has only the containers' image and refresh, and their updates.
	Spec fields.PodSpec
	// Restart is the count of requested restarts.
	Restart int64  `path:"lifecycle.restart"`
	Machine string `path:"status.machine"`
	forImage
}

// imageOutputs are the outputs of the step image. Each is by container.
type imageOutputs struct {
	// Digests are the images to run. In a plan, the digest of a tag that will be resolved is "".
	Digests map[string]string `path:"status.images"`
	// Resolved has the [resolution] of each digest, as text.
	Resolved map[string]string `path:"status.resolved"`
	// Stale has the registry's failure, if the machine's image is used because the tag could not be resolved again.
	Stale map[string]string `path:"status.loops.image.stale"`
	// History has the digests of earlier revisions; see [recordDigests].
	History digests.Stored `path:"status.loops.image.digests"`
}

func (out *imageOutputs) add(s imageState, digest string) {
	put(&out.Digests, s.Container, digest)
	put(&out.Resolved, s.Container, s.Wanted.String())
}

// image makes the pod's images available on its machine.
func image() lifecycle.Loop {
	return lifecycle.Loop{
		Name:   LoopImage,
		Claims: []string{"containerd:images"},
		Steps: []lifecycle.Step{{
			Name:     "image",
			Requires: []string{"admit"},
			Where:    lifecycle.OnMachine,
			Reads:    codec.Paths[imageReads]("spec.containers.*.image", "spec.containers.*.refresh", update.Images+".*"),
			Outputs:  codec.Paths[imageOutputs](),
			Do:       host.Do(pull),
			Expect:   expectedImages,
			Lasting:  true, // a start keeps the digests

			Timeout:      10 * time.Minute,
			UntilStalled: true,
			Retry:        lifecycle.Retry{Base: time.Second, Max: 10 * time.Minute}, // registries count failed pulls, too
			FreshBackoff: true,
		}},
	}
}

func pull(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	r, last := codec.Decode[imageReads](in.Fields), codec.Decode[imageOutputs](in.Previous)
	states := imageStates(r, last)

	var out imageOutputs
	for _, s := range states {
		digest, stale, err := fetchImage(ctx, h, s.planPull(digestToKeep(ctx, h, in.ID, s)))
		if err != nil {
			return nil, pullFailure(s.Wanted.image, err)
		}
		h.NoteImage(in.ID, s.Container, s.Wanted.String(), digest)

		out.add(s, digest)
		if stale != "" {
			put(&out.Stale, s.Container, fmt.Sprintf("%.500s", stale))
		}
	}

	out.History = recordDigests(last.History, int64(in.Rev), r.Spec, states, out.Digests)
	return codec.Encode(out), nil
}

// digestToKeep is like knownDigest, but also consults the machine's note. The last result may be lost while the container still
// runs, or replaced by that of a machine that has resolved the tag during a partition.
func digestToKeep(ctx context.Context, h host.Host, podID string, s imageState) string {
	known := s.knownDigest()
	if s.Restored != "" {
		return known
	}

	noted := h.NotedImage(podID, s.Container, s.Wanted.String())
	if known == "" || noted == "" || known == noted {
		return cmp.Or(known, noted)
	}
	if h.HasContainer(ctx, podID, s.Container) {
		return noted
	}
	return known
}

// expectedImages returns the expected outputs of pull. A tag that is resolved again may mean another image.
func expectedImages(in lifecycle.Inputs) lifecycle.Outputs {
	r, last := codec.Decode[imageReads](in.Fields), codec.Decode[imageOutputs](in.Previous)
	states := imageStates(r, last)

	var out imageOutputs
	for _, s := range states {
		out.add(s, s.expectedDigest())
	}

	out.History = recordDigests(last.History, int64(in.Rev), r.Spec, states, out.Digests)
	return codec.Encode(out)
}

// pullFailure shortens the backoff of a failure that has cost no request to a registry.
func pullFailure(ref string, err error) error {
	known, ok := errors.AsType[*lifecycle.Error](err)
	if strings.HasPrefix(ref, "localhost/") || (ok && known.Code == api.RuntimeUnavailable) {
		return &lifecycle.Backoff{Err: err, Retry: lifecycle.Retry{Base: time.Second, Max: 30 * time.Second}}
	}

	return err
}

// fetchImage makes an image available, and returns its digest. stale is as for [host.Images.Refresh].
func fetchImage(ctx context.Context, h host.Host, p pullPlan) (digest, stale string, err error) {
	if p.AskRegistry {
		return h.Images().Refresh(ctx, p.Ref)
	}
	digest, err = h.Images().Ensure(ctx, p.Ref)
	return digest, p.Stale, err
}
