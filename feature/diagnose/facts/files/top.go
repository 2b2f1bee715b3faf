package files

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/diagnose/rules/container"
	"starling.dev/starling/feature/diagnose/rules/storage"
)

// topEntries bounds the entries that are read at the top of a volume.
const topEntries = 64

// Top describes the directory of a volume.
type Top struct {
	path string

	Dir storage.File
	// Entries has some of its directories and regular files, sorted, without the peer's own.
	Entries []storage.File
	// Modified is the last change of the directory, or of one among Entries.
	Modified time.Time
	Inodes   container.Capacity
}

// ReadTop reads the directory of a volume.
func ReadTop(dir string) (Top, error) {
	d, err := os.OpenFile(dir, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return Top{}, err
	}
	defer d.Close()

	own, err := d.Stat()
	if err != nil {
		return Top{}, err
	}
	infos, err := d.Readdir(topEntries)
	if err != nil && !errors.Is(err, io.EOF) {
		return Top{}, err
	}

	top := Top{path: dir, Dir: describe(dir, "", own), Modified: own.ModTime()}
	for _, info := range infos {
		name := info.Name()
		if strings.HasPrefix(name, ".starling-") || name == "lost+found" || (!info.IsDir() && !info.Mode().IsRegular()) {
			continue
		}
		top.Entries = append(top.Entries, describe(dir, name, info))
		if info.IsDir() && info.ModTime().After(top.Modified) {
			top.Modified = info.ModTime()
		}
	}
	slices.SortFunc(top.Entries, func(a, b storage.File) int { return strings.Compare(a.Name, b.Name) })

	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return Top{}, err
	}
	top.Inodes = container.Capacity{Total: int64(s.Files), Free: int64(s.Ffree)}
	return top, nil
}

func describe(dir, name string, info fs.FileInfo) storage.File {
	stat := info.Sys().(*syscall.Stat_t)
	size, _ := unix.Lgetxattr(path.Join(dir, name), "system.posix_acl_access", nil) // most have none
	return storage.File{
		Name: strings.ToValidUTF8(name, "?"), Dir: info.IsDir(), ACL: size > 0, Mode: info.Mode().Perm(), UID: stat.Uid, GID: stat.Gid,
	}
}

// IsEmptyDir returns false for a path that is no directory, or can't be read.
func IsEmptyDir(path string) bool {
	dir, err := os.OpenFile(path, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return false
	}
	defer dir.Close()

	_, err = dir.Readdirnames(1)
	return errors.Is(err, io.EOF)
}
