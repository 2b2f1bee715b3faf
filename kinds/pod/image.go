package pod

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/machine/stephost"
	"starling.dev/starling/kinds/internal/digests"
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

// image makes the pod's images available on its machine.
func image() lifecycle.Loop {
	return lifecycle.Loop{
		Name:   LoopImage,
		Claims: []string{"containerd:images"},
		Steps: []lifecycle.Step{{
			Name:     "image",
			Requires: []string{"admit"},
			Where:    lifecycle.OnMachine,
			Reads: []string{
				"status.machine", "spec.containers.*.image", "spec.containers.*.refresh", "lifecycle.restart", derivedRestored, derivedFollows,
			},
			Outputs: []string{"status.images", "status.resolved", digests.Path(LoopImage), fieldStale},
			Do:      stephost.Do(pull),
			Expect:  expectedImages,

			Timeout:      10 * time.Minute,
			UntilStalled: true,
			Retry:        lifecycle.Retry{Base: time.Second, Max: 10 * time.Minute}, // registries count failed pulls, too
			FreshBackoff: true,
		}},
	}
}

func pull(ctx context.Context, h stephost.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	out := lifecycle.Outputs{}
	for _, name := range in.Fields.Keys("spec.containers") {
		now := resolutionOf(in.Fields, name)
		digest, stale, err := resolve(ctx, h, in, name, digestToKeep(ctx, h, in, name))
		if err != nil {
			return nil, pullFailure(now.image, err)
		}
		h.NoteImage(in.ID, name, now.String(), digest)

		out["status.images."+name], out["status.resolved."+name] = api.Str(digest), api.Str(now.String())
		if stale != "" {
			out[api.Child(fieldStale, name)] = api.Str(fmt.Sprintf("%.500s", stale))
		}
	}

	recordDigests(in, out)
	return out, nil
}

// digestToKeep is like knownDigest, but also consults the machine's note. The last result may be lost while the container still
// runs, or replaced by that of a machine that has resolved the tag during a partition.
func digestToKeep(ctx context.Context, h stephost.Host, in lifecycle.Inputs, container string) string {
	known := knownDigest(in, container)
	if in.Fields.Has(api.Child(derivedRestored, container)) {
		return known
	}

	noted := h.NotedImage(in.ID, container, resolutionOf(in.Fields, container).String())
	if known == "" || noted == "" || known == noted {
		return cmp.Or(known, noted)
	}
	if h.HasContainer(ctx, in.ID, container) {
		return noted
	}
	return known
}

// expectedImages returns the expected outputs of pull. A tag that is resolved again may mean another image.
func expectedImages(in lifecycle.Inputs) lifecycle.Outputs {
	out := lifecycle.Outputs{}
	for _, name := range in.Fields.Keys("spec.containers") {
		now, digest := resolutionOf(in.Fields, name), knownDigest(in, name)
		if strings.Contains(now.image, "@") && now.image == lastResolution(in.Previous, name).image {
			digest = in.Previous.String("status.images." + name)
		}
		out["status.images."+name], out["status.resolved."+name] = api.Str(digest), api.Str(now.String())
	}

	recordDigests(in, out)
	return out
}

// pullFailure shortens the backoff of a failure that has cost no request to a registry.
func pullFailure(ref string, err error) error {
	known, ok := errors.AsType[*lifecycle.Error](err)
	if strings.HasPrefix(ref, "localhost/") || (ok && known.Code == api.RuntimeUnavailable) {
		return &lifecycle.Backoff{Err: err, Retry: lifecycle.Retry{Base: time.Second, Max: 30 * time.Second}}
	}

	return err
}

// resolve makes a container's image available, and returns its digest. Unless one is known, it resolves the tag. stale is as
// for [host.Refresher].
func resolve(ctx context.Context, h stephost.Host, in lifecycle.Inputs, container, known string) (digest, stale string, err error) {
	now, before := resolutionOf(in.Fields, container), lastResolution(in.Previous, container)
	renew := now.image == before.image || now.refresh != "" // with a refresh, even a new pod doesn't trust the machine's tag

	switch {
	case known != "" && !strings.Contains(now.image, "@"):
		if now.source() == before.source() && known == in.Previous.String(api.Child("status.images", container)) {
			stale = in.Previous.String(api.Child(fieldStale, container))
		}
		digest, err = h.Images().Ensure(ctx, now.image+"@"+known)
	case renew:
		return h.Refresh(ctx, now.image)
	default:
		digest, err = h.Images().Ensure(ctx, now.image)
	}
	return digest, stale, err
}
