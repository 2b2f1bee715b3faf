//go:build linux

package mesh

import (
	"fmt"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// loopbackSocket returns a socket that is bound to a port of the loopback address, and that address.
func loopbackSocket(t *testing.T) (fd int, addr string) {
	t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Close(fd) })

	if err := unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		t.Fatal(err)
	}
	bound, err := unix.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	return fd, fmt.Sprint("127.0.0.1:", bound.(*unix.SockaddrInet4).Port)
}

// silentAddress returns an address that answers no connection: its queue is full, so the kernel drops their packets.
func silentAddress(t *testing.T) string {
	t.Helper()
	fd, addr := loopbackSocket(t)
	if err := unix.Listen(fd, 0); err != nil { // the queue takes one connection
		t.Fatal(err)
	}
	queued, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { queued.Close() })

	// The listener becomes readable when the connection is in its queue, which may be after the dial has returned.
	for {
		_, err = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, -1)
		if err != unix.EINTR {
			break
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return addr
}

func TestAKernelAnswersWithoutItsPeer(t *testing.T) {
	stalled, err := net.Listen("tcp", "127.0.0.1:0") // nothing accepts there
	if err != nil {
		t.Fatal(err)
	}
	defer stalled.Close()
	_, closed := loopbackSocket(t)
	silent := silentAddress(t)

	for name, c := range map[string]struct {
		addrs []string
		want  bool
	}{
		"a stalled peer":        {[]string{stalled.Addr().String()}, true},
		"a dead peer":           {[]string{closed}, true},
		"one of two addresses":  {[]string{silent, closed}, true},
		"a machine that is off": {[]string{silent}, false},
	} {
		patience := time.Minute // an answer ends the wait
		if !c.want {
			patience = 100 * time.Millisecond
		}
		if got := kernelAnswers(t.Context(), c.addrs, patience); got != c.want {
			t.Errorf("%s: got %v; want %v", name, got, c.want)
		}
	}
}
