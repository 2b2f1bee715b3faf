package forward

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// HasHungUp reports whether a client has closed its connection, even if bytes from before that are unread. It does not block. It follows
// the method NetConn of wrappers, and reports false if that leads to no socket.
func HasHungUp(c net.Conn) bool {
	switch c := c.(type) {
	case interface{ NetConn() net.Conn }:
		return HasHungUp(c.NetConn())
	case syscall.Conn:
		raw, err := c.SyscallConn()
		return err != nil || isShutDown(raw)
	}
	return false
}

func isShutDown(raw syscall.RawConn) bool {
	var ready int
	err := raw.Control(func(fd uintptr) {
		events := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}} // a reset is reported too
		for failure := error(unix.EINTR); failure == unix.EINTR; {
			ready, failure = unix.Poll(events, 0)
		}
	})
	return err != nil || ready > 0
}
