package oci

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	containerd "github.com/containerd/containerd/v2/client"

	"starling.dev/starling/host"
)

var _ host.ImageVolumes = (*Containers)(nil)

// imageVolumesDir returns the directory for the VOLUMEs of a container's image. Empty arguments give its parents.
func (r *Runtime) imageVolumesDir(podID, container string) string {
	return filepath.Join(r.cfg.StateDir, "volumes", podID, container)
}

// imageVolumes creates a directory for each VOLUME of an image that no mount covers, and returns their mounts.
func (r *Runtime) imageVolumes(ctx context.Context, podID string, spec host.ContainerSpec, image containerd.Image) ([]host.Mount, error) {
	file, err := image.Spec(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the volumes of image %s: %w", spec.Image, err)
	}

	covered := slices.Collect(maps.Keys(spec.Isolation.Tmpfs))
	for _, m := range spec.Mounts {
		covered = append(covered, m.Target)
	}

	var mounts []host.Mount
	for _, volume := range slices.Sorted(maps.Keys(file.Config.Volumes)) {
		target := path.Join("/", volume)
		if target == "/" || slices.ContainsFunc(covered, func(dir string) bool { return strings.HasPrefix(target+"/", dir+"/") }) {
			continue
		}

		source := filepath.Join(r.imageVolumesDir(podID, spec.Name), fmt.Sprintf("%.8x", sha256.Sum256([]byte(target))))
		if err := os.MkdirAll(source, 0o700); err != nil {
			return nil, fmt.Errorf("make the directory for the image's volume %s: %w", target, err)
		}
		mounts = append(mounts, host.Mount{Source: source, Target: target, FromImage: true, Root: host.Attributes{Mode: fs.ModeDir | 0o755}})
		covered = append(covered, target)
	}
	return mounts, nil
}

// HasImageVolumes implements host.ImageVolumes.
func (c *Containers) HasImageVolumes(podID string) bool {
	_, err := os.Lstat(c.imageVolumesDir(podID, ""))
	return err == nil
}

// RemoveImageVolumes implements host.ImageVolumes.
func (c *Containers) RemoveImageVolumes(podID string) error {
	if !namePattern.MatchString(podID) {
		return fmt.Errorf("%q is not a pod ID", podID)
	}
	own := c.imageVolumesDir(podID, "")
	if err := finishAdoption(own); err != nil {
		return err
	}
	return os.RemoveAll(own) // of a link, only that
}

// SweepImageVolumes removes the image volumes of all pods for which keep returns false.
func (r *Runtime) SweepImageVolumes(keep func(podID string) bool) error {
	pods, err := os.ReadDir(r.imageVolumesDir("", ""))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}

	for _, entry := range pods {
		if podID, _, _ := strings.Cut(entry.Name(), "."); !keep(podID) {
			err = errors.Join(err, r.Containers().RemoveImageVolumes(podID))
		}
	}
	return err
}
