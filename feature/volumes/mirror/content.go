package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// Source is a tree of files to send or to copy.
type Source struct {
	Dir   string
	Files []File
	// Live means that the files may change meanwhile.
	Live bool
	// Open returns the content of a file, if that is not in Dir. Optional.
	Open func(File) Content
	// Progress is told how many bytes were compared, and how many there are. Only [Send] needs it.
	Progress func(done, total int64)
}

// Content is the content of one file of a [Source].
type Content interface {
	io.ReaderAt
	io.Closer
	// Holes returns the large ranges without data, as [HolesIn] does.
	Holes() []Hole
	// ShareWith gives a file this content without copying it. After a failure, that file may have any content.
	ShareWith(out *os.File) error
}

func (s Source) content(f File) (Content, error) {
	if s.Open != nil {
		return s.Open(f), nil
	}
	in, err := OpenContent(s.Dir, f, s.Live)
	if err != nil {
		return nil, err
	}
	return plainFile{in, f.Size}, nil
}

// plainFile is the content of a file in a directory.
type plainFile struct {
	*os.File
	size int64
}

func (p plainFile) Holes() []Hole { return HolesIn(p.File, 0, p.size) }

func (p plainFile) ShareWith(out *os.File) error {
	return unix.IoctlFileClone(int(out.Fd()), int(p.Fd()))
}

// readAt fills buf. Beyond the end of the file, it reads zeros.
func readAt(f io.ReaderAt, buf []byte, at int64) error {
	n, err := f.ReadAt(buf, at)
	clear(buf[n:])
	if err == io.EOF {
		return nil
	}
	return err
}

// OpenContent opens a file of a scan. If the tree is live, it makes sure that later writes change the stamp.
func OpenContent(dir string, f File, live bool) (*os.File, error) {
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
