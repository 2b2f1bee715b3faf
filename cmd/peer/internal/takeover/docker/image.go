package docker

import (
	"context"
	"path"
)

// descriptor names an index or a manifest.
type descriptor struct {
	Digest   string
	Platform struct{ OS, Architecture, Variant string }
}

// ImageOf returns the ID under which Docker has the image that a container runs.
//
// In containerd's image store, an ID is the digest of an index, which includes the time of the build. A build without changes so gives
// the same manifest another ID, and drops the one that the container names.
func ImageOf(ctx context.Context, c Container) string {
	runs := c.ImageManifestDescriptor
	if runs.Digest == "" {
		return c.Image
	}

	tagged, _ := inspectImage(ctx, c.Config.Image)
	if tagged == "" || tagged == c.Image {
		return c.Image
	}

	platform := path.Join(runs.Platform.OS, runs.Platform.Architecture, runs.Platform.Variant)
	if _, manifest := inspectImage(ctx, "--platform="+platform, tagged); manifest != runs.Digest {
		return c.Image
	}
	return tagged
}

// inspectImage returns the ID of an image and the digest of its descriptor. Both are empty if Docker lacks the image or a flag.
func inspectImage(ctx context.Context, args ...string) (id, digest string) {
	var list []struct {
		ID         string
		Descriptor descriptor
	}
	if err := query(ctx, &list, append([]string{"image", "inspect"}, args...)...); err != nil || len(list) != 1 {
		return "", ""
	}
	return list[0].ID, list[0].Descriptor.Digest
}
