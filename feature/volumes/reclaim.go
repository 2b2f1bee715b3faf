package volumes

import (
	"errors"
	"fmt"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Reclaim removes the reserve files that lie below the mount points of the store in a directory, where each takes
// all free space of the machine's disk. Version 0.1.0 left them after a reboot. Mounted file systems stay as they are.
func Reclaim(dir string) error {
	images, err := filepath.Glob(filepath.Join(dir, "*", "*", "image"))
	for _, image := range images {
		err = errors.Join(err, disk(filepath.Dir(image)).reclaim())
	}
	return err
}

func (k disk) reclaim() error {
	// A clone of the directory's mount lacks the mounts below it, so it shows the files that they hide.
	bare, err := unix.OpenTree(unix.AT_FDCWD, string(k), unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC)
	if err != nil {
		return fmt.Errorf("look below the mount point %s: %w", k.at("fs"), err)
	}
	defer unix.Close(bare)

	err = unix.Unlinkat(bare, "fs/reserve", 0)
	if err != nil && !errors.Is(err, unix.ENOENT) {
		return fmt.Errorf("remove the reserve below the mount point %s: %w", k.at("fs"), err)
	}
	return nil
}
