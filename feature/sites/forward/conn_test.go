package forward

import (
	"errors"
	"io"
	"net"
	"testing"

	"golang.org/x/sys/unix"
)

// stalledUpload returns both ends of a connection whose backend does not read, and the bytes that wait for it.
func stalledUpload(t *testing.T) (c *conn, pod *raw, unsent int) {
	backend := newScript(t)
	listener, err := backend.Listener.(*net.TCPListener).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	_ = listener.Control(func(fd uintptr) { // a small window, which the unsent bytes can't fit into later
		_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF, 4096)
	})

	c, err = dialConn(t.Context(), backendAt(backend))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.close)
	pod = backend.accept()

	_ = c.raw.Control(func(fd uintptr) {
		for part := new(buffer); err == nil; {
			_, err = unix.Write(int(fd), part[:])
		}
		unsent, err = unix.IoctlGetInt(int(fd), unix.SIOCOUTQNSD)
	})
	if err != nil {
		t.Fatal(err)
	}
	return c, pod, unsent
}

// The kernel would keep megabytes for each upload, and all programs of the machine share its memory for TCP.
func TestKernelKeepsLittleForASlowBackend(t *testing.T) {
	if _, _, unsent := stalledUpload(t); unsent > 256<<10 {
		t.Errorf("%d bytes wait in the kernel", unsent)
	}
}

// After an orderly close, the kernel would keep the bytes for minutes, where no limit on requests counts them.
func TestKernelKeepsNothingOfAnAbandonedUpload(t *testing.T) {
	c, pod, unsent := stalledUpload(t)
	if unsent == 0 {
		t.Fatal("the upload has not stalled")
	}

	c.close()
	if _, err := io.Copy(io.Discard, pod); !errors.Is(err, unix.ECONNRESET) {
		t.Errorf("the backend's connection ends with %v, want a reset", err)
	}
}

// A stream without a timeout would otherwise wait for a lost machine for a quarter of an hour.
func TestKernelGivesUpOnASilentBackendOfHTTP2(t *testing.T) {
	to := backendAt(newScript(t))
	to.HTTP2 = true
	tcp, _, err := to.dial(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer tcp.Close()

	raw, err := tcp.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var millis int
	_ = raw.Control(func(fd uintptr) { millis, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT) })
	if millis != 60_000 {
		t.Errorf("the kernel gives up after %d ms (%v), want a minute", millis, err)
	}
}
