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

	"starling.dev/starling/kinds/host"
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

	var declared []string
	for volume := range file.Config.Volumes { // sorted below
		if target := path.Join("/", volume); target != "/" {
			declared = append(declared, target)
		}
	}
	if len(declared) == 0 {
		return nil, nil
	}

	// Another pod may have mounted the volume that keeps these directories, so no link in it is trusted.
	dir := r.imageVolumesDir(podID, "")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("make the directory for the image's volumes: %w", err)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, fmt.Errorf("open the directory for the image's volumes: %w", err)
	}
	defer root.Close()

	earlier := overlappingTargets(root, spec.Name, declared)
	mounted := slices.Collect(maps.Keys(spec.Isolation.Tmpfs))
	for _, m := range spec.Mounts {
		mounted = append(mounted, m.Target)
	}

	var mounts []host.Mount
	var made []string
	for _, target := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(declared, earlier)))) {
		if isInAny(target, mounted) || (isInAny(target, made) && !slices.Contains(earlier, target)) {
			continue
		}

		name, err := makeImageVolume(root, spec.Name, target)
		if err != nil {
			return nil, fmt.Errorf("make the directory for the image's volume %s: %w", target, err)
		}
		mounts = append(mounts, host.Mount{
			Source: dir, Subpath: name, Target: target, FromImage: true, Root: host.Attributes{Mode: fs.ModeDir | 0o755},
		})
		made = append(made, target)
	}
	return mounts, nil
}

// isInAny reports whether a path is one of some directories, or inside one.
func isInAny(target string, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(target+"/", dir+"/") })
}

// targetSuffix follows the name of a VOLUME's directory in that of a link, whose text is the VOLUME's path.
const targetSuffix = ".at"

// makeImageVolume returns the name of the directory for a container's VOLUME, which it creates if necessary.
func makeImageVolume(root *os.Root, container, target string) (string, error) {
	name := path.Join(container, fmt.Sprintf("%.8x", sha256.Sum256([]byte(target))))
	if err := root.MkdirAll(name, 0o700); err != nil {
		return "", err
	}
	if err := root.Symlink(target, name+targetSuffix); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", err
	}
	return name, nil
}

// overlappingTargets returns the VOLUMEs that have a directory, and that are inside or around one of some others. So the files stay
// in their place if a newer image declares a parent or a part of their directory.
func overlappingTargets(root *os.Root, container string, declared []string) (list []string) {
	entries, _ := fs.ReadDir(root.FS(), container) // a new pod has none
	for _, entry := range entries {
		target, err := root.Readlink(path.Join(container, entry.Name()))
		if err != nil || target != path.Join("/", target) {
			continue
		}
		isAround := slices.ContainsFunc(declared, func(other string) bool { return isInAny(other, []string{target}) })
		if isAround || isInAny(target, declared) {
			list = append(list, target)
		}
	}
	return list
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
