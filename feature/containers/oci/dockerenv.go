package oci

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/containerd/containerd/v2/core/containers"
	"github.com/containerd/containerd/v2/core/mount"
	"github.com/containerd/containerd/v2/pkg/oci"
)

// withDockerEnv creates the empty file /.dockerenv, by which programs tell that they run in a container. It is no mount, because
// some of them remove it. It goes straight into the new writable layer, since unmounting an overlay would flush the whole disk.
func withDockerEnv(ctx context.Context, client oci.Client, c *containers.Container, _ *oci.Spec) error {
	mounts, err := client.SnapshotService(c.Snapshotter).Mounts(ctx, c.SnapshotKey)
	if err != nil {
		return fmt.Errorf("create /.dockerenv: %w", err)
	}
	layer, ok := writableLayer(mounts)
	if !ok {
		return errors.New("create /.dockerenv: the container's snapshot has no writable layer")
	}

	path := filepath.Join(layer, ".dockerenv")
	if err := errors.Join(os.WriteFile(path, nil, 0o755), os.Chmod(path, 0o755)); err != nil {
		return fmt.Errorf("create /.dockerenv: %w", err)
	}
	return nil
}

// writableLayer returns the directory that gets the changes to a snapshot. That of an image without layers is a plain bind mount.
func writableLayer(mounts []mount.Mount) (dir string, ok bool) {
	for _, m := range mounts {
		if m.Type == "bind" {
			return m.Source, true
		}
		for _, option := range m.Options {
			if dir, ok := strings.CutPrefix(option, "upperdir="); ok {
				return dir, true
			}
		}
	}
	return "", false
}
