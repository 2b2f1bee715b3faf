package oci

import (
	"os"

	"golang.org/x/sys/unix"
)

const (
	// largePipe is the output that a busy container can write without blocking while its keeper is replaced. A pipe
	// gets that size once it has carried as much.
	largePipe = 1 << 20
	// maxLargePipes limits the number of such pipes. The kernel counts their sizes against 64 MiB for each user
	// (fs.pipe-user-pages-soft). Beyond that, root's processes in all containers would get tiny pipes.
	maxLargePipes = 8
)

// pipeBudget holds one element for each large pipe.
type pipeBudget chan struct{}

// growingPipe reads a container's output, and enlarges the pipe if there is much.
type growingPipe struct {
	file    *os.File
	budget  pipeBudget
	carried int64
	large   bool
}

// Read implements io.Reader.
func (p *growingPipe) Read(b []byte) (int, error) {
	n, err := p.file.Read(b)
	p.carried += int64(n)
	if !p.large && p.carried >= largePipe {
		p.enlarge()
	}
	return n, err
}

func (p *growingPipe) enlarge() {
	select {
	case p.budget <- struct{}{}:
		p.large = true
	default:
		return
	}

	if raw, err := p.file.SyscallConn(); err == nil { // after an error, the container only blocks sooner
		_ = raw.Control(func(fd uintptr) { _, _ = unix.FcntlInt(fd, unix.F_SETPIPE_SZ, largePipe) })
	}
}

// release returns the pipe's share of the budget.
func (p *growingPipe) release() {
	if p.large {
		<-p.budget
	}
}
