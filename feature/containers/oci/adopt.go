package oci

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	continuity "github.com/containerd/continuity/fs"

	"starling.dev/starling/internal/fsync"
)

// A pod's directory for the VOLUMEs of its images becomes a link once a volume has adopted it. The directory is renamed, which the
// mounts of running containers follow. If the volume is on another file system, it is copied once they have stopped.

const (
	// dueSuffix follows the pod's ID in the name of a link to the volume that awaits such a copy.
	dueSuffix = ".due"
	// dueMark is a file in that volume, so that it does not count as empty meanwhile.
	dueMark = ".starling-due"
)

// KeepImageVolumes implements host.ImageVolumes.
func (c *Containers) KeepImageVolumes(ctx context.Context, podID, dir string) error {
	if !namePattern.MatchString(podID) {
		return fmt.Errorf("%q is not a pod ID", podID)
	}
	ctx = c.in(ctx)
	unlock, err := c.pods.Lock(ctx, podID)
	if err != nil {
		return err
	}
	defer unlock()

	own := c.imageVolumesDir(podID, "")
	linked, _ := os.Readlink(own) // it may be a directory, or missing
	if linked == dir {
		return nil
	}
	have, err := c.podRecords(ctx, podID)
	if err != nil {
		return c.explain(err)
	}

	if isDirectory(own) && awaitsAdoption(own, dir) {
		return adopt(own, dir, len(have) > 0)
	}
	if linked == "" && !isDirectory(own) {
		return link(own, dir)
	}

	// The containers have other data than the volume's.
	if err := c.retire(ctx, have); err != nil {
		return c.explain(err)
	}
	if err := finishAdoption(own); err != nil {
		return err
	}
	if isDirectory(own) {
		if err := moveTree(own, filepath.Join(dir, ".starling-"+podID)); err != nil {
			return fmt.Errorf("set the files of the image's volumes aside: %w", err)
		}
	}
	return link(own, dir)
}

func isDirectory(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.IsDir()
}

// awaitsAdoption reports whether a volume's directory is empty, or has only begun to adopt a pod's own.
func awaitsAdoption(own, dir string) bool {
	due, _ := os.Readlink(own + dueSuffix)
	entries, err := os.ReadDir(dir)
	return due == dir || (err == nil && len(entries) == 0)
}

// adopt makes a pod's own directory that of a volume. inUse says that containers may write to it.
func adopt(own, dir string, inUse bool) error {
	if due, _ := os.Readlink(own + dueSuffix); due != dir {
		err := syscall.Rename(own, dir) // unlike os.Rename, it replaces an empty directory
		if err == nil {
			return errors.Join(fsync.Dir(filepath.Dir(dir)), link(own, dir))
		}
		if !errors.Is(err, syscall.EXDEV) {
			return fmt.Errorf("move the image's volumes to %s: %w", dir, err)
		}
		if err := link(own+dueSuffix, dir); err != nil {
			return err
		}
	}

	if inUse {
		return os.WriteFile(filepath.Join(dir, dueMark), nil, 0o600)
	}
	return finishAdoption(own)
}

// finishAdoption copies a pod's own directory to the volume that awaits it, if there is one. No container may use it.
func finishAdoption(own string) error {
	dir, err := os.Readlink(own + dueSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	if isDirectory(own) && isDirectory(dir) {
		if err := copyTree(own, dir); err != nil {
			return fmt.Errorf("copy the image's volumes to %s: %w", dir, err)
		}
	}
	old := own + ".copied" // a crash must not leave a part of the files, which would be copied over the whole
	if isDirectory(own) {
		if err := os.Rename(own, old); err != nil {
			return err
		}
	}
	if err := link(own, dir); err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(old), os.RemoveAll(filepath.Join(dir, dueMark)), os.Remove(own+dueSuffix))
}

// copyTree durably replaces the entries of one directory with those of the same name in another.
func copyTree(from, to string) error {
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if err := os.RemoveAll(filepath.Join(to, e.Name())); err != nil { // of an attempt that was cut short
			return err
		}
	}

	if err := continuity.CopyDir(to, from, continuity.WithAllowXAttrErrors()); err != nil {
		return err
	}
	syscall.Sync()
	return nil
}

func moveTree(from, to string) error {
	if err := os.Rename(from, to); !errors.Is(err, syscall.EXDEV) {
		return err
	}
	if err := copyTree(from, to); err != nil {
		return err
	}
	return os.RemoveAll(from)
}

// link durably makes a path a symbolic link to a directory, in place of any other link.
func link(path, dir string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.Symlink(dir, path); err != nil {
		return err
	}
	return fsync.Dir(filepath.Dir(path))
}
