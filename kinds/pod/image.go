package pod

import (
	"context"
	"fmt"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"

	"starling.dev/starling/host"
)

// image makes the pod's images available on its machine.
func image() lifecycle.Loop {
	return lifecycle.Loop{
		Name:   LoopImage,
		Claims: []string{"containerd:images"},
		Steps: []lifecycle.Step{{
			Name:     "image",
			Requires: []string{"admit"},
			Where:    lifecycle.OnMachine,
			Reads:    []string{"status.machine", "spec.containers.*.image", "spec.containers.*.refresh", "lifecycle.restart"},
			Outputs:  []string{"status.images", "status.resolved"},
			Timeout:  10 * time.Minute,
			Retry:    lifecycle.Retry{Base: time.Second, Max: 30 * time.Second},
			Do:       host.Do(pull),
		}},
	}
}

func pull(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	out := lifecycle.Outputs{}
	for _, name := range in.Fields.Keys("spec.containers") {
		ref := in.Fields.String("spec.containers." + name + ".image")
		resolved := fmt.Sprintf("%s at restart %d", ref, in.Fields.Int("lifecycle.restart"))
		before := in.Previous.String("status.resolved." + name)
		if refresh := in.Fields.String("spec.containers." + name + ".refresh"); refresh != "" {
			if resolved += " and refresh " + refresh; before != resolved {
				before = ref + " " // even a new pod doesn't trust the machine's tag
			}
		}
		digest, err := resolve(ctx, h.Images(), ref, in.Previous.String("status.images."+name), before, resolved)
		if err != nil {
			return nil, err
		}
		out["status.images."+name], out["status.resolved."+name] = api.Str(digest), api.Str(resolved)
	}
	return out, nil
}

// resolve returns the digest of a container's image. If the pod has only moved, or its peer was
// restarted, it keeps the current image, even if the tag has changed. If the pod itself is
// restarted, the tag is resolved again.
func resolve(ctx context.Context, images host.Images, ref, digest, before, now string) (string, error) {
	switch {
	case digest != "" && before == now && !strings.Contains(ref, "@"):
		return images.Ensure(ctx, ref+"@"+digest)
	case strings.HasPrefix(before, ref+" "):
		return images.Renew(ctx, ref)
	}
	return images.Ensure(ctx, ref)
}
