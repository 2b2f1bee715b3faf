package lab

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/volumes"
)

// MinDisk is the smallest size of a machine's own disk, in bytes.
const MinDisk = 512 << 20

// releaseTimeout bounds how long the kernel may keep the file system of a machine that was killed.
const releaseTimeout = 20 * time.Second

// image returns the sparse file that is the disk of machine n.
func (l *Lab) image(n int) string { return filepath.Join(l.nodeDir(n), "disk") }

// Break makes the disk of machine n fail while the machine lives: all reads and writes return errors, and data
// that was not synced is lost. [Lab.Kill] and [Lab.Start] bring the disk back.
func (l *Lab) Break(n int) error {
	if err := l.Check(n); err != nil {
		return err
	}
	if l.state.Disk == 0 {
		return fmt.Errorf("the machines of lab %s have no disks of their own; remove it, and create it with `peer lab up --disk 4Gi`", l.cfg.Name)
	}

	device, err := l.mountedDisk(n)
	if err != nil {
		return err
	}
	if device == "" {
		return fmt.Errorf("%s is off; start it with `peer lab start %d`", Name(n), n)
	}
	return shutDown(l.dataDir(n), device)
}

// mountDisk mounts the disk of machine n if it has one, and formats it at first.
func (l *Lab) mountDisk(ctx context.Context, n int) error {
	if l.state.Disk == 0 {
		return nil
	}
	device, err := l.mountedDisk(n)
	if err != nil || device != "" {
		return err
	}

	if err := os.MkdirAll(l.dataDir(n), 0o700); err != nil {
		return err
	}
	if err := format(ctx, l.image(n), l.state.Disk); err != nil {
		return err
	}
	if err := awaitRelease(ctx, l.image(n)); err != nil {
		return err
	}
	return run(ctx, "mount", "-o", "loop", l.image(n), l.dataDir(n))
}

// format creates an image with an empty file system, unless it exists.
func format(ctx context.Context, image string, size int64) error {
	_, err := os.Stat(image)
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	next := image + ".new"
	if err := run(ctx, "mkfs.xfs", "-q", "-f", "-d", fmt.Sprintf("file,name=%s,size=%d", next, size&^(1<<20-1))); err != nil {
		return err
	}
	return os.Rename(next, image)
}

// awaitRelease waits until no loop device has an image. A mount would otherwise get the file system from before the kill.
func awaitRelease(ctx context.Context, image string) error {
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	for len(loopDevices(image)) > 0 {
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s is still in use; end the programs that have files of the machine open", image)
		case <-time.After(20 * time.Millisecond):
		}
	}
	return nil
}

// powerOffDisk unmounts the file systems of machine n. Its own disk takes no more writes, so unsynced data is lost.
func (l *Lab) powerOffDisk(n int) error {
	device, err := l.mountedDisk(n)
	if err != nil {
		return err
	}
	if device == "" {
		return volumes.Unmount(filepath.Join(l.dataDir(n), volumes.Dir))
	}

	if err := shutDown(l.dataDir(n), device); err != nil {
		return err
	}
	if err := unix.Unmount(l.dataDir(n), unix.MNT_DETACH|unix.UMOUNT_NOFOLLOW); err != nil { // with the volumes in it
		return fmt.Errorf("unmount the disk of %s: %w", Name(n), err)
	}

	// Other mount namespaces may have copies of the mount. The kernel detaches them when the mount point is removed.
	_ = os.Remove(l.dataDir(n)) // if files are in it, the next start reports any copy
	return nil
}

// mountedDisk returns the device, as "major:minor", if machine n's image is mounted as its data directory. It asks
// only the kernel's tables, since a broken file system answers nothing.
func (l *Lab) mountedDisk(n int) (device string, err error) {
	devices := loopDevices(l.image(n))
	if len(devices) == 0 {
		return "", nil
	}
	mounts, err := os.ReadFile("/proc/self/mountinfo") // procfs would fail on any odd line of another mount
	if err != nil {
		return "", err
	}
	parent, err := filepath.EvalSymlinks(l.nodeDir(n))
	if err != nil {
		return "", err
	}

	for line := range strings.Lines(string(mounts)) {
		fields := strings.Fields(line) // ID, parent, device, root, mount point
		if len(fields) > 4 && fields[4] == filepath.Join(parent, "data") && slices.Contains(devices, fields[2]) {
			return fields[2], nil
		}
	}
	return "", nil
}

// loopDevices returns the loop devices of an image, as "major:minor".
func loopDevices(image string) (devices []string) {
	image, err := filepath.EvalSymlinks(image)
	if err != nil {
		return nil // there is no image
	}

	blocks, _ := filepath.Glob("/sys/block/loop*") // the pattern is valid
	for _, block := range blocks {
		backing, _ := os.ReadFile(block + "/loop/backing_file") // a free device has none
		number, err := os.ReadFile(block + "/dev")
		if err == nil && string(bytes.TrimSpace(backing)) == image {
			devices = append(devices, string(bytes.TrimSpace(number)))
		}
	}
	return devices
}

// XFS_IOC_GOINGDOWN, and its flag to write neither data nor the log.
const (
	ioctlShutdown = 0x8004587d
	noLogFlush    = 2
)

// shutDown stops the file system of a directory at once, if it is on the given device. Other file systems know the
// same call, and it must never reach the computer's own.
func shutDown(dir, device string) error {
	fd, err := unix.Open(dir, unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if errors.Is(err, unix.EIO) {
		return nil // it has stopped already
	}
	if err != nil {
		return fmt.Errorf("open %s: %w", dir, err)
	}
	defer unix.Close(fd)

	var stat unix.Stat_t
	err = unix.Fstat(fd, &stat)
	if errors.Is(err, unix.EIO) {
		return nil
	}
	if err != nil || fmt.Sprintf("%d:%d", unix.Major(stat.Dev), unix.Minor(stat.Dev)) != device {
		return errors.Join(fmt.Errorf("%s is not on the machine's own disk", dir), err)
	}

	if err := unix.IoctlSetPointerInt(fd, ioctlShutdown, noLogFlush); err != nil {
		return fmt.Errorf("shut down the file system of %s: %w", dir, err)
	}
	return nil
}

func run(ctx context.Context, program string, args ...string) error {
	out, err := exec.CommandContext(ctx, program, args...).CombinedOutput()
	if errors.Is(err, exec.ErrNotFound) {
		return fmt.Errorf("--disk needs %s; install the packages xfsprogs and mount", program)
	}
	if err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, bytes.TrimSpace(out))
	}
	return nil
}
