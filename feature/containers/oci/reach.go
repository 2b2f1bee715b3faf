package oci

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"strings"

	containerd "github.com/containerd/containerd/v2/client"
	"github.com/opencontainers/runtime-spec/specs-go"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/imagestore"
)

// checkMount applies [Config.CheckMount].
func checkMount(ctx context.Context, cfg Config, source, target string) error {
	if cfg.CheckMount == nil {
		return nil
	}
	if err := cfg.CheckMount(ctx, source); err != nil {
		return imagestore.NewFault(api.ShareUnavailable, err, "%s: %v", target, err)
	}
	return nil
}

// mountSpec is the part of a container's OCI spec that describes its mounts.
type mountSpec struct {
	Mounts      []specs.Mount
	Annotations map[string]string
}

func loadedSpec(ctx context.Context, container containerd.Container) (spec mountSpec, err error) {
	info, err := container.Info(ctx, containerd.WithoutRefreshedMetadata) // no call, since a connection may wait for a wake
	if err != nil {
		return spec, err
	}
	if err := json.Unmarshal(info.Spec.GetValue(), &spec); err != nil {
		return spec, fmt.Errorf("read the mounts of container %s: %w", info.ID, err)
	}
	return spec, nil
}

// checkMountsAt checks the mounts of an existing container that are at, above or below a path.
func checkMountsAt(ctx context.Context, cfg Config, container containerd.Container, name string) error {
	spec, err := loadedSpec(ctx, container)
	if err != nil {
		return err
	}

	dir := func(p string) string { return strings.TrimSuffix(path.Clean("/"+p), "/") + "/" }
	for _, m := range spec.Mounts {
		if strings.HasPrefix(dir(name), dir(m.Destination)) || strings.HasPrefix(dir(m.Destination), dir(name)) {
			if err := checkMount(ctx, cfg, m.Source, m.Destination); err != nil {
				return err
			}
		}
	}
	return nil
}
