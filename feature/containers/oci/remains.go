package oci

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack/linux"
)

// A container outlives a shim that is killed. containerd reports its task as gone at once, and only then cleans up. It gives up
// on that after five seconds, which a busy machine may need for the many containers of a shared shim.

// endProcesses kills the processes of a generation whose task has ended or is gone, and waits until its cgroup is empty.
func endProcesses(ctx context.Context, cfg Config, rec record) error {
	if err := emptyCgroup(ctx, rec.cgroup(cfg.Namespace)); err != nil {
		return fmt.Errorf("end the remaining processes of container %s: %w", rec.ID, err)
	}
	return nil
}

// removeRemains removes the cgroup, runc's state and the bundle of a generation that has neither a task nor processes.
func removeRemains(cfg Config, rec record) error {
	err := errors.Join(removeCgroups(rec.cgroup(cfg.Namespace)), os.RemoveAll(filepath.Join(runcRoot, cfg.Namespace, rec.ID)))

	// These are the places of the system's containerd and of a supervised one. Any other removes the bundle at its next start.
	for _, state := range []string{filepath.Dir(cfg.Socket), filepath.Join(filepath.Dir(cfg.Socket), "state")} {
		err = errors.Join(err, removeBundle(filepath.Join(state, filepath.Base(taskRoot), cfg.Namespace, rec.ID)))
	}
	return err
}

func removeBundle(dir string) error {
	if _, err := os.Lstat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil
	}

	// After an unmount in the service's own namespace, the directory would still be busy. If it stays mounted, the removal fails.
	root := filepath.Join(dir, "rootfs")
	_ = linux.InMachineMounts(func() error { return unix.Unmount(root, unix.MNT_DETACH|unix.UMOUNT_NOFOLLOW) })
	if err := os.Remove(root); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	if work, err := os.Readlink(filepath.Join(dir, "work")); err == nil {
		_ = os.Remove(work) // runc's shim leaves it empty
	}
	return os.RemoveAll(dir)
}
