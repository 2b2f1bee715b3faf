package tree

import (
	"fmt"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// pathOnly is the flag that opens a file without any effect on it.
const pathOnly = unix.O_PATH

// Open opens a file with O_PATH, as a process with the root directory top would.
func Open(top *os.File, name string, flags ...uint64) (*os.File, error) {
	how := unix.OpenHow{Flags: unix.O_PATH | unix.O_CLOEXEC, Resolve: unix.RESOLVE_IN_ROOT | unix.RESOLVE_NO_MAGICLINKS}
	for _, f := range flags {
		how.Flags |= f
	}
	fd, err := unix.Openat2(int(top.Fd()), name, &how)
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	return os.NewFile(uintptr(fd), name), nil
}

// Root returns an open directory as a root, without resolving its path again.
func Root(dir *os.File) (*os.Root, error) {
	return os.OpenRoot(fmt.Sprintf("/proc/self/fd/%d", dir.Fd()))
}

// reopen opens a file for reading that was opened with pathOnly.
func reopen(found *os.File) (io.ReadCloser, error) {
	return os.Open(fmt.Sprintf("/proc/self/fd/%d", found.Fd()))
}
