package forks

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
)

// noteLostImages names the images of an earlier time that no reachable machine has. They may still be in their registry.
func (f Forker) noteLostImages(ctx context.Context, d *draft) error {
	listed, err := f.Images(ctx, &apiv1.ImagesRequest{})
	if err != nil {
		return err
	}
	for _, e := range d.edits {
		for _, container := range e.Fields.Keys("spec.containers") {
			image := e.Fields.String(api.Child("spec.containers", container) + ".image")
			_, digest, isPinned := strings.Cut(image, "@")
			if isPinned && !slices.ContainsFunc(listed.GetImages(), func(i *apiv1.Image) bool { return i.GetDigest() == digest }) {
				d.notes = append(d.notes, fmt.Sprintf("no reachable machine has %s, so %s starts only if a registry does", image, e.Key))
			}
		}
	}
	return nil
}
