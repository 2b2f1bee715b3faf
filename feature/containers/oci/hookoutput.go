package oci

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// hookOutput adds to the output of a container, so that its log, and all that reads that, includes the lines of its hooks. Writes never
// fail, since a hook must not depend on them. The zero value drops them.
type hookOutput struct{ pipe *os.File }

// openOutput opens the pipe to which a container's first process writes. It drops the output if that process has none, as in a sandbox.
func openOutput(pid uint32) hookOutput {
	// The container chooses the target of this link, so nothing may be opened for writing before it is known to be no file.
	target, err := unix.Open(fmt.Sprintf("/proc/%d/fd/1", pid), unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return hookOutput{}
	}
	defer unix.Close(target)

	var fs unix.Statfs_t
	if unix.Fstatfs(target, &fs) != nil || fs.Type != unix.PIPEFS_MAGIC {
		return hookOutput{}
	}
	pipe, err := os.OpenFile(fmt.Sprintf("/proc/self/fd/%d", target), os.O_WRONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return hookOutput{}
	}
	return hookOutput{pipe}
}

// Write implements io.Writer.
func (o hookOutput) Write(p []byte) (int, error) {
	if o.pipe != nil && o.pipe.SetWriteDeadline(time.Now().Add(outputPatience)) == nil {
		_, _ = o.pipe.Write(p)
	}
	return len(p), nil
}

// Close lets the container's log end with its process.
func (o hookOutput) Close() {
	if o.pipe != nil {
		o.pipe.Close()
	}
}
