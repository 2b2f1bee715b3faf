package oci

import (
	"fmt"
	"os"
	"slices"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/containers/tree"
)

// hiddenEntries bounds the entries of the image that are compared with one mount.
const hiddenEntries = 64

// Space is the size of a file system, and its free part.
type Space struct{ Bytes, FreeBytes, Inodes, FreeInodes uint64 }

// Tmpfs returns the space of the tmpfs at a path of the container, or zero if there is none.
func (c Running) Tmpfs(path string) Space {
	dir, err := openDirBelow(procRoot(c.PID), path)
	if err != nil {
		return Space{}
	}
	defer dir.Close()

	var s unix.Statfs_t
	if err := unix.Fstatfs(int(dir.Fd()), &s); err != nil || s.Type != unix.TMPFS_MAGIC {
		return Space{}
	}
	return Space{s.Blocks * uint64(s.Bsize), s.Bavail * uint64(s.Bsize), s.Files, s.Ffree}
}

// Hidden returns some names, sorted, that the image has in a directory and that the container does not see, because of a mount there.
func (c Running) Hidden(path string) []string {
	image, ok := c.rootWithoutMounts()
	if !ok {
		return nil
	}
	return hiddenNames(image, procRoot(c.PID), path)
}

// rootWithoutMounts returns the container's root as its shim has mounted it. The shim is its parent.
func (c Running) rootWithoutMounts() (dir string, ok bool) {
	p, err := procfs.NewProc(c.PID)
	if err != nil {
		return "", false // it has ended
	}
	stat, err := p.Stat()
	if err != nil {
		return "", false
	}

	return bundleOf(stat.PPID, c.ID) + "/rootfs", true
}

func hiddenNames(image, container, path string) []string {
	above, err := openDirBelow(container, path)
	if err != nil {
		return nil
	}
	defer above.Close()

	return slices.DeleteFunc(namesBelow(image, path), func(name string) bool {
		const flags = unix.AT_SYMLINK_NOFOLLOW | unix.AT_STATX_DONT_SYNC // it may be a share whose server is down
		return unix.Statx(int(above.Fd()), name, flags, 0, &unix.Statx_t{}) != unix.ENOENT
	})
}

// namesBelow returns some names in a directory below a root, sorted.
func namesBelow(root, path string) []string {
	dir, err := openDirBelow(root, path)
	if err != nil {
		return nil
	}
	defer dir.Close()

	listing, err := reopen(dir)
	if err != nil {
		return nil
	}
	defer listing.Close()

	names, _ := listing.Readdirnames(hiddenEntries) // an empty directory is an error
	slices.Sort(names)
	return names
}

// procRoot returns the machine's path to the root directory of a process.
func procRoot(pid int) string { return fmt.Sprintf("/proc/%d/root", pid) }

func openDirBelow(root, path string) (*os.File, error) {
	return openBelow(root, path, unix.O_DIRECTORY)
}

// openBelow opens a file with O_PATH, and follows links as a process with that root directory would.
func openBelow(root, path string, flags ...uint64) (*os.File, error) {
	top, err := os.OpenFile(root, unix.O_PATH|unix.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	defer top.Close()
	return tree.Open(top, path, flags...)
}

// reopen opens a file for reading that was opened with O_PATH.
func reopen(f *os.File) (*os.File, error) { return os.Open(fmt.Sprintf("/proc/self/fd/%d", f.Fd())) }
