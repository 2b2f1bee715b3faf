package oci

import (
	"context"
	"encoding/json"

	containerd "github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/core/content"

	"starling.dev/starling/kinds/host"
)

// readDeclared returns the declarations of a container's image. containerd's own types lack the health check.
func readDeclared(ctx context.Context, client *containerd.Client, id string) (host.Declared, error) {
	container, err := client.ContainerService().Get(ctx, id)
	if err != nil {
		return host.Declared{}, err
	}
	image, err := client.GetImage(ctx, container.Image)
	if err != nil {
		return host.Declared{}, err
	}
	return declaredOf(ctx, image)
}

// declaredOf returns the declarations of an image.
func declaredOf(ctx context.Context, image containerd.Image) (host.Declared, error) {
	config, err := image.Config(ctx)
	if err != nil {
		return host.Declared{}, err
	}
	var file struct{ Config host.Declared }
	raw, err := content.ReadBlob(ctx, image.ContentStore(), config)
	if err == nil {
		err = json.Unmarshal(raw, &file)
	}
	return file.Config, err
}
