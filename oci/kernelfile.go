package oci

import (
	"io/fs"
	"strings"

	"golang.org/x/sys/unix"
)

// readKernelFile returns the text of a file in /proc or of a cgroup. A peer at rest reads some twenty of them for each container.
// os.ReadFile would offer each to the network poller, which triples the system calls, and would grow a buffer several times.
func readKernelFile(path string) (string, error) {
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return "", &fs.PathError{Op: "open", Path: path, Err: err}
	}
	defer unix.Close(fd)

	var text strings.Builder
	var buffer [8 << 10]byte
	for {
		n, err := unix.Read(fd, buffer[:])
		switch {
		case err == unix.EINTR:
		case err != nil:
			return "", &fs.PathError{Op: "read", Path: path, Err: err}
		case n == 0:
			return text.String(), nil
		default:
			text.Write(buffer[:n])
		}
	}
}
