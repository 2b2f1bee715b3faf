package volumes

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/drbd"
	"starling.dev/starling/feature/volumes/mirror"
	"starling.dev/starling/internal/fsync"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/linux"
)

// disk is the directory of one set of data.
//
// With a size, the data is in an XFS file system, since that makes snapshots cheap. The file system is larger than
// the size, and the file fs/reserve takes up the difference. So a volume can shrink, and lend space to a snapshot.
type disk string

func (k disk) at(name string) string { return filepath.Join(string(k), name) }

func (k disk) data() string { return filepath.Join(k.root(), "data") }

func (k disk) length(name string) int64 {
	info, err := os.Stat(k.at(name))
	if err != nil {
		return 0
	}
	return info.Size()
}

func (k disk) sized() bool { return k.length("image") > 0 }

// imageSize returns the size of the image for a volume. XFS needs at least 300 MB.
func imageSize(size int64) int64 { return (size + size/8 + 320<<20) &^ (1<<20 - 1) }

// sizeOfImage returns a size of a volume for which an image of some length need not grow.
func sizeOfImage(length int64) int64 { return (length - imageSize(0)) / 9 * 8 }

// run runs a program that sees the mounts of the machine.
func run(args ...string) error {
	return linux.InMachineMounts(func() error {
		out, err := exec.Command(args[0], args[1:]...).CombinedOutput()
		if errors.Is(err, exec.ErrNotFound) {
			return fmt.Errorf("a volume with a size needs %s; install the packages xfsprogs, mount and util-linux", args[0])
		} else if err != nil {
			return fmt.Errorf("%s: %w: %s", args[0], err, strings.Join(strings.Fields(string(out)), " "))
		}
		return nil
	})
}

// allocate gives a file a length, and reserves its blocks where the file system can.
func allocate(file string, length int64) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	old, err := f.Seek(0, io.SeekEnd)
	if err == nil && length > old {
		err = unix.Fallocate(int(f.Fd()), 0, old, length-old)
	}
	if err != nil && !errors.Is(err, unix.EOPNOTSUPP) {
		return errors.Join(err, f.Truncate(old))
	}
	return f.Truncate(length)
}

// space returns the total and the free bytes of a directory's file system.
func space(dir string) (total, free int64) {
	var s unix.Statfs_t
	_ = unix.Statfs(dir, &s) // one that can't be read has no space
	return int64(s.Blocks) * s.Bsize, int64(s.Bavail) * s.Bsize
}

// spared returns how much of a machine's disk stays free, so that it still takes pods.
func spared(total int64) int64 { return min(total/10, 2<<30) }

// spare returns the bytes that the machine's disk can give to volumes.
func (k disk) spare() int64 {
	total, free := space(string(k))
	return max(free-spared(total), 0)
}

// room fails unless the machine's disk can spare some bytes, and still take pods.
func (k disk) room(bytes int64) error {
	if free := k.spare(); bytes > free {
		message := fmt.Sprintf("it needs %dMi more in %s, and the disk can spare %dMi", bytes>>20, filepath.Dir(string(k)), free>>20)
		return &shortage{&lifecycle.Error{Code: api.DiskFull, Message: message}, bytes - free}
	}
	return nil
}

// shortage is the error of a disk that lacks some bytes.
type shortage struct {
	error
	bytes int64
}

func (s *shortage) Unwrap() error { return s.error }

// create creates empty data, durably. Any user of a container can write to it.
func (k disk) create(size int64) error {
	if err := os.MkdirAll(k.at("fs"), 0o700); err != nil {
		return err
	}
	if size > 0 {
		if err := k.format(size); err != nil {
			return err
		}
	}
	name := filepath.Dir(string(k))
	err := cmp.Or(os.Mkdir(k.data(), 0o777), os.Chmod(k.data(), 0o777|os.ModeSticky))
	for _, dir := range []string{k.data(), k.at("fs"), string(k), name, filepath.Dir(name), filepath.Dir(filepath.Dir(name))} {
		err = cmp.Or(err, fsync.Dir(dir))
	}
	return err
}

func (k disk) format(size int64) error {
	for _, step := range []func() error{
		func() error { return k.createImage(imageSize(size)) },
		func() error { return run("mkfs.xfs", "-q", "-K", "-m", "reflink=1", "-s", "size=4096", k.at("image")) },
		k.mount,
		func() error { return k.noteOverhead(0) },
	} {
		if err := step(); err != nil {
			return err
		}
	}
	return k.limit(size, false)
}

// noteOverhead records how much the file system takes for itself, given the size of the data.
func (k disk) noteOverhead(used int64) error {
	total, free := space(k.at("fs"))
	return fsync.Replace(k.at("overhead"), strconv.AppendInt(nil, total-free-k.length("fs/reserve")-used, 10))
}

func (k disk) overhead() int64 {
	raw, _ := os.ReadFile(k.at("overhead")) // without it, the volume is a little smaller
	bytes, _ := strconv.ParseInt(string(raw), 10, 64)
	return bytes
}

// used returns the size of the data in a mounted file system.
func (k disk) used() int64 {
	total, free := space(k.at("fs"))
	return max(total-free-k.overhead()-k.length("fs/reserve"), 0)
}

// full reports whether a database's next file may not fit.
func (k disk) full(size int64) bool {
	_, free := space(k.at("fs"))
	return free < fullBelow(size)
}

// fullBelow returns the free bytes below which a volume of a size counts as full.
func fullBelow(size int64) int64 { return min(size/3, size/10+2<<20, 32<<20) }

// device returns the loop or DRBD device, or "" if nothing is mounted.
func (k disk) device() string {
	var inner, outer unix.Stat_t
	if unix.Lstat(k.at("fs"), &inner) != nil || unix.Stat(string(k), &outer) != nil || inner.Dev == outer.Dev {
		return ""
	}
	link, _ := os.Readlink(fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(inner.Dev), unix.Minor(inner.Dev)))
	return "/dev/" + filepath.Base(link)
}

// failed reports whether the mounted file system has stopped, as XFS does after an I/O error.
func (k disk) failed() bool {
	var stat unix.Stat_t
	k = k.fileSystem()
	return k.sized() && errors.Is(unix.Stat(k.at("fs"), &stat), unix.EIO)
}

func (k disk) mount() error {
	if k.failed() {
		return &lifecycle.Error{Code: api.VolumeFailed, Message: "its file system has stopped after an I/O error"}
	}
	if k.isPooled() {
		return k.pool().ready()
	}
	if !k.sized() || k.device() != "" {
		return nil
	}
	if err := os.MkdirAll(k.at("fs"), 0o700); err != nil {
		return err
	}
	if err := k.mountImage(); err != nil {
		return err
	}
	_ = run("xfs_io", "-x", "-c", "resblks 4096", k.at("fs")) // XFS would keep more for itself after it has grown
	return nil
}

func (k disk) mountImage() error {
	if _, err := os.Lstat(k.at(pairFile)); !errors.Is(err, os.ErrNotExist) {
		device, err := drbd.Device{Dir: string(k)}.Path()
		if err != nil {
			return err
		}
		return run("mount", "-t", "xfs", "-o", "nodev,nouuid", device, k.at("fs"))
	}

	if err := run("mount", "-t", "xfs", "-o", "loop,nodev,nouuid", k.at("image"), k.at("fs")); err != nil {
		return err
	}
	_ = run("losetup", "--direct-io=on", k.device()) // otherwise the data is only cached twice
	return nil
}

// open makes the data ready for use.
func (k disk) open() error {
	if err := k.mount(); err != nil {
		return err
	}
	_, err := os.Stat(k.data())
	if errors.Is(err, unix.EIO) {
		return &lifecycle.Error{Code: api.VolumeFailed, Message: "its data can't be read: " + err.Error()}
	}
	if err != nil {
		return &lifecycle.Error{Code: api.VolumeLost, Wait: true, Message: "its data is missing: " + err.Error()}
	}
	return (&mirror.Target{Dir: k.data()}).Replay(k.at("journal"))
}

func lent(size int64) int64 { return size + size/8 + 16<<20 }

// limit makes a file system offer a size, or an eighth more if it lends space.
func (k disk) limit(size int64, lend bool) error {
	if lend {
		return k.offer(size, lent(size))
	}
	return k.offer(size, size)
}

// offer makes the file system of a volume with a size offer some bytes, or all that it has if that is less.
func (k disk) offer(size, bytes int64) error {
	if !k.sized() || size == 0 {
		return nil
	}
	if err := k.mount(); err != nil { // or the reserve would take the free space of the machine's disk
		return err
	}

	// A file system that can't grow still has to lend its reserve to snapshots.
	grown := k.grow(size)
	return cmp.Or(k.reserveAllBut(bytes), grown)
}

// reserveAllBut resizes the reserve, so that the data and its snapshots can take some bytes.
func (k disk) reserveAllBut(bytes int64) error { return k.reserveUntilFree(bytes-k.used(), 0) }

// reserveUntilFree resizes the reserve, unless the file system has some free bytes, give or take a tolerance.
func (k disk) reserveUntilFree(bytes, tolerance int64) error {
	const slack = 256 << 10 // XFS does not give out its very last blocks
	_, free := space(k.at("fs"))
	excess := free - max(bytes, slack)
	if max(excess, -excess) < max(tolerance, slack) {
		return nil
	}
	if err := allocate(k.at("fs/reserve"), max(k.length("fs/reserve")+excess, 0)&^4095); !errors.Is(err, unix.ENOSPC) {
		return err
	}
	return nil // a pod was faster, so the next call tries again
}

func (k disk) grow(size int64) error {
	if total, _ := space(k.at("fs")); total >= size+size/10+200<<20 { // the rest of the image is the log
		return nil
	}
	length, used := max(imageSize(size), k.length("image")), k.used()
	if k.isPaired() { // the pair grows the device
		return cmp.Or(run("xfs_growfs", "-d", k.at("fs")), k.noteOverhead(used))
	}
	if err := k.room(length - k.length("image")); err != nil {
		return err
	}
	return cmp.Or(allocate(k.at("image"), length), run("losetup", "--set-capacity", k.device()), run("xfs_growfs", "-d", k.at("fs")), k.noteOverhead(used))
}

// trim gives the unused space of a file system back to the machine.
func (k disk) trim() error {
	if err := k.open(); err != nil || !k.sized() {
		return err
	}
	return cmp.Or(k.markThin(), allocate(k.at("fs/reserve"), 0), mirror.Sync(k.data()), run("fstrim", k.at("fs")))
}

func (k disk) unmount() error {
	if !k.sized() {
		return nil
	}
	return k.detach()
}

// unmountEverywhere also ends the copies of the mount in other mount namespaces. The kernel does that when a mount point is removed.
func (k disk) unmountEverywhere() error {
	if err := k.detach(); err != nil {
		return err
	}
	_ = os.Remove(k.at("fs")) // if that fails, the next use of the device shows whether a copy is left
	return nil
}

func (k disk) detach() error {
	err := linux.InMachineMounts(func() error { return unix.Unmount(k.at("fs"), unix.MNT_DETACH|unix.UMOUNT_NOFOLLOW) })
	if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOENT) {
		return nil // it was not mounted
	}
	return err
}

func (k disk) remove() error {
	if k.isPooled() {
		if err := k.removeFromPool(); err != nil {
			return err
		}
	}
	if err := k.unmount(); err != nil {
		return err
	}
	return os.RemoveAll(string(k))
}
