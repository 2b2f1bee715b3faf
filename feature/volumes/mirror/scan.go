package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/zeebo/xxh3"
	"golang.org/x/sys/unix"
)

// File describes a file of any type.
type File struct {
	Path           string // "." for the root
	Mode, UID, GID uint32
	Size, Modified int64
	// Used is the part of the size that has blocks. A scan leaves Holes empty.
	Used  int64
	Holes []Hole
	// Link is the target of a symbolic link. For a regular file, it is an earlier path of the same file.
	Link  string
	Attrs map[string]string
	Stamp Stamp
	// Fresh means that the target has to create the file.
	Fresh bool
}

// Stamp changes when a file does. If Changed is 0, the file may change without a new stamp.
type Stamp struct {
	Inode   uint64
	Changed int64
}

// Stamps holds the stamps of files, by a hash of their path, size and time of modification.
type Stamps map[uint64]Stamp

// StampsOf returns the stamps of the regular files in a list.
func StampsOf(files []File) Stamps {
	s := Stamps{}
	for _, f := range files {
		if f.kind() == unix.S_IFREG {
			s[xxh3.HashString(fmt.Sprintln(f.Size, f.Modified, f.Path))] = f.Stamp
		}
	}
	return s
}

// Evident reports whether all changes since an earlier list show in sizes or times of modification.
func (s Stamps) Evident(before Stamps) bool {
	for key, now := range s {
		if old, ok := before[key]; ok && (old != now || old.Changed == 0) {
			return false
		}
	}
	return true
}

// settling is how long after a change another one may leave the same time, or a write may still be in progress.
const settling = 2 * time.Second

func (f File) kind() uint32 { return f.Mode & unix.S_IFMT }

func (f File) hasContent() bool { return f.kind() == unix.S_IFREG && f.Link == "" }

// Size returns the total size of the content.
func Size(files []File) (bytes int64) {
	for _, f := range files {
		bytes += f.Size
	}
	return bytes
}

// open opens a file below a directory for reading. It follows no link.
func open(dir, name string, flags int) (*os.File, error) {
	root, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	how := &unix.OpenHow{Flags: uint64(flags | unix.O_CLOEXEC), Resolve: unix.RESOLVE_BENEATH | unix.RESOLVE_NO_SYMLINKS}
	fd, err := unix.Openat2(int(root.Fd()), name, how)
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: path.Join(dir, name), Err: err}
	}
	return os.NewFile(uintptr(fd), path.Join(dir, name)), nil
}

// vanished reports whether an error says that a file was removed or replaced.
func vanished(err error) bool {
	return slices.ContainsFunc([]error{fs.ErrNotExist, unix.ENOTDIR, unix.ELOOP, unix.ENXIO}, func(e error) bool { return errors.Is(err, e) })
}

// A list may have this many bytes of paths and attributes. With hard links, a tiny volume could fill any memory.
const textPerList, textPerFile = 32 << 20, 512

func (f File) text() int {
	n := len(f.Path) + len(f.Link)
	for name, value := range f.Attrs {
		n += len(name) + len(value)
	}
	return n
}

// Scan lists a directory tree, parents first. The tree may change meanwhile.
func Scan(dir string) ([]File, error) { return scan(dir, maxFiles()) }

// ScanFile lists a directory as if one of its files were the only one.
func ScanFile(dir, name string) ([]File, error) {
	root, _, err := describe(dir, ".")
	if err != nil {
		return nil, err
	}
	file, _, err := describe(path.Join(dir, name), name)
	return []File{root, file}, err
}

// maxFiles returns the length of the longest list that this machine can afford.
func maxFiles() int {
	var info unix.Sysinfo_t
	_ = unix.Sysinfo(&info) // it fails only for a bad pointer
	return int(uint64(info.Totalram) * uint64(info.Unit) / (2 << 10))
}

var errTooMany = errors.New("there are too many files; a machine needs 2Ki of memory for each")

func scan(dir string, most int) ([]File, error) {
	root, _, err := describe(dir, ".")
	files, linked, room := []File{root}, map[uint64]string{}, textPerList
	for i := 0; i < len(files) && err == nil; i++ {
		if files[i].kind() != unix.S_IFDIR {
			continue
		}
		var more []File
		if more, err = list(dir, files[i].Path, linked, &room, most-len(files)); i > 0 && vanished(err) {
			err = nil
		}
		files = append(files, more...)
	}
	return files, err
}

func tooDeep(name string) error {
	return fmt.Errorf("a path is too long; shorten or remove the one that begins with %.40q", name)
}

func list(root, dir string, linked map[uint64]string, room *int, most int) (files []File, err error) {
	d, err := open(root, dir, unix.O_DIRECTORY)
	if errors.Is(err, unix.ENAMETOOLONG) {
		return nil, tooDeep(dir)
	} else if err != nil {
		return nil, err
	}
	defer d.Close()
	names, err := d.Readdirnames(most + 1)
	if len(names) > most {
		return nil, errTooMany
	} else if err == io.EOF {
		return nil, nil
	}
	slices.Sort(names)
	for _, name := range names {
		f, shared, err := describe(fmt.Sprintf("/proc/self/fd/%d/%s", d.Fd(), name), path.Join(dir, name))
		if vanished(err) {
			continue
		} else if err != nil {
			return nil, err
		}
		if first := linked[f.Stamp.Inode]; shared && first != "" {
			f.Link, f.Size, f.Used = first, 0, 0
		} else if shared {
			linked[f.Stamp.Inode] = f.Path
		}
		if *room += textPerFile - f.text(); *room < 0 {
			return nil, fmt.Errorf("the paths and extended attributes of the files are too long: more than %d bytes on average", textPerFile)
		}
		files = append(files, f)
	}
	return files, err
}

// describe describes a file, and reports whether it is a regular one with several names.
func describe(at, name string) (f File, shared bool, err error) {
	var s unix.Stat_t
	if err := unix.Lstat(at, &s); err != nil {
		return f, false, &fs.PathError{Op: "stat", Path: name, Err: err}
	}
	f = File{Path: name, Mode: s.Mode, UID: s.Uid, GID: s.Gid, Modified: s.Mtim.Nano(), Stamp: Stamp{Inode: s.Ino}}
	if time.Since(time.Unix(s.Ctim.Unix())).Abs() > settling {
		f.Stamp.Changed = s.Ctim.Nano()
	}
	switch f.kind() {
	case unix.S_IFLNK:
		f.Link, err = os.Readlink(at)
		if err != nil {
			return f, false, err
		}
	case unix.S_IFREG:
		f.Size, f.Used, shared = s.Size, min(s.Size, s.Blocks*512), s.Nlink > 1
	}
	f.Attrs, err = attributes(at)
	return f, shared, err
}

// portable reports whether an extended attribute means the same on another machine.
func portable(name string) bool {
	switch space, _, _ := strings.Cut(name, "."); space {
	case "user":
		return true
	case "trusted":
		return !strings.HasPrefix(name, "trusted.SGI_") // XFS shows its ACLs there a second time
	case "security":
		return name == "security.capability" || name == "security.NTACL" // the others are labels of one machine
	}
	return strings.HasPrefix(name, "system.posix_acl_")
}

func attributes(at string) (map[string]string, error) {
	if n, err := unix.Llistxattr(at, nil); n == 0 || errors.Is(err, unix.ENOTSUP) {
		return nil, nil
	}
	attrs, buf := map[string]string{}, make([]byte, 64<<10) // the kernel's limit
	n, err := unix.Llistxattr(at, buf)
	if err != nil {
		return nil, err
	}
	for name := range strings.SplitSeq(string(buf[:n]), "\x00") {
		if !portable(name) {
			continue
		}
		if n, err = unix.Lgetxattr(at, name, buf); err == nil {
			attrs[name] = string(buf[:n])
		} else if !errors.Is(err, unix.ENODATA) {
			return nil, err
		}
	}
	return attrs, nil
}

// openContent opens a file of a scan. If the tree is live, it makes sure that later writes change the stamp.
func openContent(dir string, f File, live bool) (*os.File, error) {
	at, err := open(dir, f.Path, unix.O_PATH) // it may be a device by now, and opening one has effects
	if err != nil {
		return nil, err
	}
	defer at.Close()
	var s unix.Stat_t
	if err := unix.Fstat(int(at.Fd()), &s); err != nil || live && s.Ino != f.Stamp.Inode || s.Mode&unix.S_IFMT != unix.S_IFREG {
		return nil, cmp.Or(err, fs.ErrNotExist)
	}
	fd, err := unix.Open(fmt.Sprint("/proc/self/fd/", at.Fd()), unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return nil, fmt.Errorf("a program keeps others from reading %q; if that lasts, stop its pod", f.Path)
	} else if err != nil {
		return nil, &fs.PathError{Op: "open", Path: at.Name(), Err: err}
	}
	if live { // a write to a mapped page changes the file's times only if the page is clean
		if err := unix.SyncFileRange(fd, 0, 0, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT); err != nil {
			return nil, errors.Join(err, unix.Close(fd))
		}
	}
	return os.NewFile(uintptr(fd), at.Name()), nil
}
