package drbd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/volumes/pair"
	"starling.dev/starling/netstack/linux"
)

// This file keeps flushes from DRBD, which never completes an empty one that is in flight when the device freezes. The image of a
// primary gets the attribute of `chattr +S`, so each write is durable when it ends. The device is then declared write-through, and the
// kernel drops all flushes above it. Without the attribute that would lose writes, so it is cleared only while there is no device.

// syncAttribute is FS_SYNC_FL. O_DSYNC can't replace it, since a loop device with direct I/O ignores that.
const syncAttribute = 0x8

// syncFileSystems are known to apply the attribute to the writes of a loop device. On others, a device keeps its flushes.
var syncFileSystems = []uint32{unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC}

// beginWriteThrough prepares a disconnected secondary for its promotion. A failure must not stop that, since flushes lose no write.
// The next call of KeepWriteThrough reports it.
func (d Device) beginWriteThrough(e entry) {
	e.WriteThrough = setSyncAttribute(d.image(), true) == nil
	if e.WriteThrough && e.save() == nil {
		_ = declareWriteThrough(e)
	}
}

// KeepWriteThrough declares a promoted device write-through, and fails if a primary still gets flushes. Call it often, since newer
// kernels reset the mode at each connection. A freeze may block it, so its caller must not be needed to end that.
func (d Device) KeepWriteThrough() error {
	s, err := d.Status()
	if err != nil || s.Frozen || s.Connection == pair.Connecting {
		return err
	}
	e, err := readEntry(entryFile(d.Dir))
	switch {
	case e.WriteThrough:
		err = declareWriteThrough(e)
	case err == nil && s.Primary:
		err = errors.New("it is not on ext4, XFS or Btrfs, or was opened by an older version or on a full disk; move it")
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENODEV) {
		return nil // the device has just ended
	}
	return err
}

func declareWriteThrough(e entry) error {
	const mode = "write through\n"
	path := fmt.Sprintf("/sys/block/drbd%d/queue/write_cache", e.Minor)
	if now, err := os.ReadFile(path); err != nil || string(now) == mode {
		return err
	}

	var file *os.File
	err := linux.InMachineMounts(func() (err error) { // the service's own /sys is read-only
		file, err = os.OpenFile(path, os.O_WRONLY, 0)
		return err
	})
	if err != nil {
		return err
	}
	defer file.Close()

	if now, err := readEntry(entryFile(e.Dir)); err != nil || now != e { // the open file may belong to a later device
		return err
	}
	_, err = file.WriteString(mode)
	return err
}

// EndWriteThrough lets the disk cache the writes to an unused image again. A failure only slows the copy or the plain volume.
func (d Device) EndWriteThrough() { _ = setSyncAttribute(d.image(), false) }

// setSyncAttribute refuses to clear the attribute of a file that has a loop device.
func setSyncAttribute(path string, on bool) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	var stat unix.Statfs_t
	if err := unix.Fstatfs(int(file.Fd()), &stat); err != nil || !slices.Contains(syncFileSystems, uint32(stat.Type)) {
		return cmp.Or(err, errors.ErrUnsupported)
	}

	flags, err := unix.IoctlGetUint32(int(file.Fd()), unix.FS_IOC_GETFLAGS)
	if isOn := flags&syncAttribute != 0; err != nil || isOn == on {
		return err
	}
	if !on {
		if err := awaitUnused(path); err != nil {
			return err
		}
	}
	return unix.IoctlSetPointerInt(int(file.Fd()), unix.FS_IOC_SETFLAGS, int(flags^syncAttribute))
}
