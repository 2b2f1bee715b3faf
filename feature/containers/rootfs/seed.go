package rootfs

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"syscall"

	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/containers/tree"
	"starling.dev/starling/kinds/host"
)

// Names of our files in a volume.
const (
	unfinished = ".starling-copying" // exists while an image is copied
	ledger     = ".starling-files"   // the digests of a config's files when they were copied
	temporary  = ".starling-new"
	incoming   = ".starling-incoming" // has the files of a config that would have replaced those of a container
)

// Seed prepares the volume of a mount. image is the container's root directory, and uid and gid are its user's.
func Seed(m host.Mount, image string, uid, gid int) error {
	if !m.FromImage && m.Files == "" && !m.Root.Mode.IsDir() {
		return nil
	}
	dir, err := os.Open(m.Source)
	if err != nil {
		return err
	}
	defer dir.Close()
	root, err := tree.Root(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	v := volume{root, dir}
	if m.FromImage && m.Files == "" && !v.isNew() {
		return nil
	}
	// The lock is on the parent, which no container can hold.
	parent, err := os.Open(path.Dir(m.Source))
	if err != nil {
		return err
	}
	defer parent.Close()
	if err := unix.Flock(int(parent.Fd()), unix.LOCK_EX); err != nil {
		return err
	}
	if m.Root.Mode.IsDir() {
		if err := v.ownRoot(m); err != nil {
			return err
		}
	}
	if m.Files == "" && !m.FromImage {
		return nil
	} else if m.Files == "" {
		return v.copyImage(image, m.Target, m.Root.Mode.IsDir())
	}
	if err := v.copyFiles(source{FS: os.DirFS(m.Files), exact: m.Exact, uid: uid, gid: gid}); err != nil || m.File == "" {
		return err
	}
	return v.link(m.File, SeedSource(m))
}

// SeedSource returns the path to mount once Fill has returned. For a single file it is a hard link outside of the volume,
// where no container can replace it with a symbolic link.
func SeedSource(m host.Mount) string {
	if m.File == "" {
		return m.Source
	}
	return fmt.Sprintf("%s-%.8x", m.Source, sha256.Sum256([]byte(m.File)))
}

// link gives a regular file of the volume another name, atomically.
func (v volume) link(name, to string) error {
	f, err := v.OpenFile(name, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file", name)
	}
	next := to + ".new"
	_ = os.Remove(next)
	defer os.Remove(next) // a rename leaves it if both names have one inode
	if err := unix.Linkat(unix.AT_FDCWD, fmt.Sprint("/proc/self/fd/", f.Fd()), unix.AT_FDCWD, next, unix.AT_SYMLINK_FOLLOW); err != nil {
		return fmt.Errorf("link %s: %w", name, err)
	}
	return os.Rename(next, to)
}

type volume struct {
	*os.Root
	dir *os.File
}

// isNew reports whether the volume is empty, or holds an interrupted copy.
func (v volume) isNew() bool {
	_, _ = v.dir.Seek(0, io.SeekStart)
	_, end := v.dir.Readdirnames(1)
	_, err := v.Lstat(unfinished)
	return end == io.EOF || err == nil
}

// copyImage copies a directory of the image into a new volume. If root owns the directory, the volume gets its mode only with
// exact. Otherwise every user can still write to the volume.
func (v volume) copyImage(image, target string, exact bool) error {
	top, err := os.Open(image)
	if err != nil {
		return err
	}
	defer top.Close()
	dir, err := tree.Open(top, target)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer dir.Close()
	if info, err := dir.Stat(); err != nil || !info.IsDir() || !v.isNew() {
		return err
	}
	from, err := tree.Root(dir)
	if err != nil {
		return err
	}
	defer from.Close()
	if err := v.MkdirAll(unfinished, 0o700); err != nil {
		return err
	}
	entries := 0
	err = fs.WalkDir(from.FS(), ".", func(name string, _ fs.DirEntry, err error) error {
		entries++
		return cmp.Or(err, v.copyEntry(from, name, exact))
	})
	if err == nil && entries > 1 {
		err = unix.Syncfs(int(v.dir.Fd()))
	}
	if err != nil {
		return err
	}
	return cmp.Or(v.Remove(unfinished), v.dir.Sync())
}

func (v volume) copyEntry(from *os.Root, name string, exact bool) error {
	info, err := from.Lstat(name)
	if err != nil {
		return err
	}
	stat := info.Sys().(*syscall.Stat_t)
	uid, gid := int(stat.Uid), int(stat.Gid)
	switch {
	case name == "." && uid == 0 && gid == 0 && !exact:
		return nil
	case info.IsDir():
		return cmp.Or(v.MkdirAll(name, 0o700), v.Lchown(name, uid, gid), v.Chmod(name, info.Mode()))
	case info.Mode().Type() == fs.ModeSymlink:
		to, err := from.Readlink(name)
		return cmp.Or(err, v.RemoveAll(name), v.Symlink(to, name), v.Lchown(name, uid, gid))
	case !info.Mode().IsRegular():
		return nil
	}
	f, err := from.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	return cmp.Or(v.write(name, f, info.Mode(), uid, gid, false), v.Chtimes(name, info.ModTime(), info.ModTime()))
}

// write replaces a file atomically.
func (v volume) write(name string, content io.Reader, mode fs.FileMode, uid, gid int, durably bool) error {
	_ = v.Remove(temporary)
	f, err := v.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if _, err = io.Copy(f, content); err == nil && durably {
		err = f.Sync()
	}
	if err := cmp.Or(err, f.Chown(uid, gid), f.Chmod(mode), f.Close()); err != nil {
		return err
	}
	return v.Rename(temporary, name)
}
