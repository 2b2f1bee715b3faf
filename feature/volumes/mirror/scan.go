package mirror

import (
	"context"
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
	// Base is the stamp of an earlier content, from which this one differs only in Changes. It is zero if none is known.
	Base    Stamp
	Changes []Hole
}

// Stamp changes when a file does. If Changed is 0, the file may change without a new stamp.
type Stamp struct {
	Inode   uint64
	Changed int64
}

// Is reports whether two stamps prove that a file has not changed.
func (s Stamp) Is(other Stamp) bool { return s == other && s.Changed != 0 }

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

// HasContent reports whether a file is a regular one, under its first name.
func (f File) HasContent() bool { return f.kind() == unix.S_IFREG && f.Link == "" }

// IsHardLink reports whether a file is a further name of a regular one.
func (f File) IsHardLink() bool { return f.kind() == unix.S_IFREG && f.Link != "" }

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

// Vanished reports whether an error says that a file was removed or replaced.
func Vanished(err error) bool {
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
func Scan(dir string) ([]File, error) { return Rescan(context.Background(), dir, nil) }

// Rescan is like [Scan], and quicker for the files of an earlier list whose stamps have not changed. earlier has them by their inodes.
func Rescan(ctx context.Context, dir string, earlier map[uint64]*File) ([]File, error) {
	s := scanner{root: dir, earlier: earlier, most: maxFiles()}
	return s.scan(ctx)
}

// ScanFile lists a directory as if one of its files were the only one.
func ScanFile(dir, name string) ([]File, error) {
	var s scanner
	root, _, err := s.describe(unix.AT_FDCWD, dir, ".")
	if err != nil {
		return nil, err
	}
	file, _, err := s.describe(unix.AT_FDCWD, path.Join(dir, name), name)
	return []File{root, file}, err
}

// maxFiles returns the length of the longest list that this machine can afford.
func maxFiles() int {
	var info unix.Sysinfo_t
	_ = unix.Sysinfo(&info) // it fails only for a bad pointer
	return int(uint64(info.Totalram) * uint64(info.Unit) / (2 << 10))
}

var errTooMany = errors.New("there are too many files; a machine needs 2Ki of memory for each")

// scanner lists one tree.
type scanner struct {
	root    string
	earlier map[uint64]*File
	most    int // files

	files []File
	// linked has the first path of each regular file with several names, by its inode.
	linked map[uint64]string
	// room is the number of bytes that the text of the list may still take.
	room int
}

func (s *scanner) scan(ctx context.Context) ([]File, error) {
	root, _, err := s.describe(unix.AT_FDCWD, s.root, ".")
	if err != nil {
		return nil, err
	}
	s.files = append(make([]File, 0, len(s.earlier)+len(s.earlier)/16), root)
	s.linked, s.room = map[uint64]string{}, textPerList

	for i := 0; i < len(s.files); i++ {
		if s.files[i].kind() != unix.S_IFDIR {
			continue
		}
		if err := s.list(ctx, s.files[i].Path); err != nil && (i == 0 || !Vanished(err)) {
			return nil, err
		}
	}
	return s.files, nil
}

func tooDeep(name string) error {
	return fmt.Errorf("a path is too long; shorten or remove the one that begins with %.40q", name)
}

// list adds the files of one directory.
func (s *scanner) list(ctx context.Context, dir string) error {
	d, err := open(s.root, dir, unix.O_DIRECTORY)
	if errors.Is(err, unix.ENAMETOOLONG) {
		return tooDeep(dir)
	} else if err != nil {
		return err
	}
	defer d.Close()

	most := s.most - len(s.files)
	names, err := d.Readdirnames(most + 1)
	if len(names) > most {
		return errTooMany
	} else if err != nil && err != io.EOF {
		return err
	}
	slices.Sort(names)

	fd, prefix := int(d.Fd()), strings.TrimPrefix(dir+"/", "./")
	for _, name := range names {
		f, shared, err := s.describe(fd, name, prefix+name)
		if Vanished(err) {
			continue
		}
		if err == nil {
			err = s.add(f, shared)
		}
		if err != nil || ctx.Err() != nil {
			return errors.Join(err, ctx.Err())
		}
	}
	return nil
}

func (s *scanner) add(f File, shared bool) error {
	if first := s.linked[f.Stamp.Inode]; shared && first != "" {
		f.Link, f.Size, f.Used = first, 0, 0
	} else if shared {
		s.linked[f.Stamp.Inode] = f.Path
	}

	s.room += textPerFile - f.text()
	if s.room < 0 {
		return fmt.Errorf("the paths and extended attributes of the files are too long: more than %d bytes on average", textPerFile)
	}
	s.files = append(s.files, f)
	return nil
}

// describe describes the file with a name in an open directory, and reports whether it is a regular one with several names.
func (s *scanner) describe(dir int, name, listed string) (f File, shared bool, err error) {
	var stat unix.Stat_t
	if err := unix.Fstatat(dir, name, &stat, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return f, false, &fs.PathError{Op: "stat", Path: listed, Err: err}
	}
	f = File{Path: listed, Mode: stat.Mode, UID: stat.Uid, GID: stat.Gid, Modified: stat.Mtim.Nano(), Stamp: Stamp{Inode: stat.Ino}}
	if time.Since(time.Unix(stat.Ctim.Unix())).Abs() > settling {
		f.Stamp.Changed = stat.Ctim.Nano()
	}

	switch f.kind() {
	case unix.S_IFLNK:
		f.Link, err = os.Readlink(pathIn(dir, name))
		if err != nil {
			return f, false, err
		}
	case unix.S_IFREG:
		f.Size, f.Used, shared = stat.Size, min(stat.Size, stat.Blocks*512), stat.Nlink > 1
	}

	if was := s.earlier[stat.Ino]; was != nil && f.Stamp.Is(was.Stamp) {
		f.Attrs = was.Attrs
	} else {
		f.Attrs, err = attributes(pathIn(dir, name))
	}
	return f, shared, err
}

// pathIn returns a path of the file with a name in an open directory.
func pathIn(dir int, name string) string {
	if dir == unix.AT_FDCWD {
		return name
	}
	return fmt.Sprintf("/proc/self/fd/%d/%s", dir, name)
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
