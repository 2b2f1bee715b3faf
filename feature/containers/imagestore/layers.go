package imagestore

import (
	"context"

	"github.com/containerd/containerd/v2/core/content"
	"github.com/containerd/containerd/v2/core/images"
	"github.com/containerd/platforms"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"starling.dev/starling/kinds/host"
)

// checkLayers refuses an image that has too many layers for this machine's platform. It reads no layer.
func checkLayers(ctx context.Context, store content.Provider, name string, target ocispec.Descriptor) error {
	manifest, _ := images.Manifest(ctx, store, target, platforms.Default()) // the caller finds the other faults
	return checkParts(name, manifest.Layers)
}

// checkParts refuses the parts of a manifest if too many are layers.
func checkParts(name string, parts []ocispec.Descriptor) error {
	layers := 0
	for _, part := range parts {
		if images.IsLayerType(part.MediaType) {
			layers++
		}
	}
	return host.CheckLayers(name, layers)
}
