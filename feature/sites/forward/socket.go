package forward

import (
	"net"
	"os"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// socket is a TCP connection whose writes don't wake Go's scheduler.
//
// The kernel delivers a packet to a local pod within the write. That takes so long that the scheduler would take the call for a blocked
// one, hand its processor to another thread, and look for more such calls every 20 us. But a write to this socket never blocks.
type socket struct {
	*net.TCPConn
	raw syscall.RawConn
	// try is tryWrite. It is bound once, and takes its arguments from the fields, so that a write allocates nothing.
	try func(fd uintptr) (done bool)

	mu     sync.Mutex // held during a write; guards the fields below
	unsent []byte
	failed error
}

func newSocket(tcp *net.TCPConn) *socket {
	raw, _ := tcp.SyscallConn() // it fails only for a zero connection
	s := &socket{TCPConn: tcp, raw: raw}
	s.try = s.tryWrite
	return s
}

// Write implements net.Conn.
func (s *socket) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.unsent, s.failed = p, nil
	err := s.raw.Write(s.try)
	n := len(p) - len(s.unsent)
	s.unsent = nil

	if s.failed != nil {
		err = &net.OpError{Op: "write", Net: "tcp", Source: s.LocalAddr(), Addr: s.RemoteAddr(), Err: s.failed}
	}
	return n, err
}

// tryWrite writes until all is sent or the socket is full.
func (s *socket) tryWrite(fd uintptr) (done bool) {
	for len(s.unsent) > 0 {
		n, _, errno := unix.RawSyscall(unix.SYS_WRITE, fd, uintptr(unsafe.Pointer(&s.unsent[0])), uintptr(len(s.unsent)))
		switch errno {
		case 0:
			s.unsent = s.unsent[n:]
		case unix.EINTR:
		case unix.EAGAIN:
			return false
		default:
			s.failed = os.NewSyscallError("write", errno)
			return true
		}
	}
	return true
}

// Listener gives the connections of clients the same cheap writes as those to backends. It must wrap a TCP listener.
type Listener struct{ net.Listener }

// Accept implements net.Listener.
func (l Listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return newSocket(c.(*net.TCPConn)), nil
}
