package forward

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"math"
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

var (
	errLongHeader = errors.New("the header of the response is too long")
	errNotSilent  = errors.New("the backend has closed an idle connection, or has written to it")
)

// conn is a connection to a backend for HTTP/1.1. One exchange at a time uses it.
type conn struct {
	raw    syscall.RawConn
	stream net.Conn // the TCP connection, or TLS on it
	in     *bufio.Reader
	out    *bufio.Writer
	// close closes the TCP connection. Unlike that of TLS, it never blocks. Any goroutine may call it.
	close func()

	idleSince time.Time
	fresh     bool // it was idle for less than freshTime when it was taken

	// allowed is the number of bytes that may still be read.
	allowed int64
	// beforeWait is called before each read that may block. It may be nil.
	beforeWait func()

	// flushIfSilent keeps its state here, so that it allocates nothing. flushOnce is flushStep.
	flushOnce func(fd uintptr) bool
	flushed   bool
	flushErr  error
}

func dialConn(ctx context.Context, b Backend) (*conn, error) {
	tcp, stream, err := b.dial(ctx)
	if err != nil {
		return nil, err
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		tcp.Close()
		return nil, err
	}

	c := &conn{raw: raw, stream: stream, out: bufio.NewWriter(stream), allowed: math.MaxInt64}
	c.close = func() { drop(tcp, raw) }
	c.flushOnce = c.flushStep
	c.in = bufio.NewReader(c)
	return c, nil
}

// maxUnsent is the number of bytes that the kernel keeps for a backend that reads slowly. By default it keeps megabytes. Bytes on their
// way don't count, so this does not slow a distant backend.
const maxUnsent = 64 << 10

// limitUnsent applies maxUnsent. It ignores errors, since the connection works without the limit.
func limitUnsent(tcp *net.TCPConn) {
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, maxUnsent) })
	}
}

// maxUnacknowledged is how long a connection of HTTP/2 outlasts its backend's machine. A stream may have no timeout, and the kernel
// would retransmit for a quarter of an hour. Pings can't do this job, since servers of gRPC close a connection that sends many.
const maxUnacknowledged = time.Minute

// limitUnacknowledged applies maxUnacknowledged. It ignores errors, since the connection works without the limit.
func limitUnacknowledged(tcp *net.TCPConn) {
	if raw, err := tcp.SyscallConn(); err == nil {
		millis := int(maxUnacknowledged.Milliseconds())
		_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, millis) })
	}
}

// drop closes a connection. It resets one that has unsent bytes, which the kernel would keep for as long as the backend does not read.
func drop(tcp *net.TCPConn, raw syscall.RawConn) {
	unsent := 0
	_ = raw.Control(func(fd uintptr) { unsent, _ = unix.IoctlGetInt(int(fd), unix.SIOCOUTQNSD) }) // it may be closed already
	if unsent > 0 {
		_ = tcp.SetLinger(0)
	}
	tcp.Close()
}

// Read implements io.Reader for the buffer.
func (c *conn) Read(p []byte) (int, error) {
	if c.allowed <= 0 {
		return 0, errLongHeader
	}
	if c.beforeWait != nil {
		c.beforeWait()
	}

	n, err := c.stream.Read(p)
	c.allowed -= int64(n)
	return n, err
}

// silent reports whether an idle connection is open, and has nothing to read. The next client would take such bytes for its response.
func (c *conn) silent() (silent bool) {
	return c.drained() && c.raw.Control(func(fd uintptr) { silent = isEmpty(fd) }) == nil && silent
}

// flushIfSilent sends the buffered request if the connection is silent, and waits until there is something to read.
//
// A plain read would first find nothing, and only then wait. Here the check for silence stands in for that read. It must run within the
// wait, since the runtime reports only what arrives after the wait has begun.
func (c *conn) flushIfSilent() error {
	if !c.drained() {
		return errNotSilent
	}

	c.flushed, c.flushErr = false, nil
	err := c.raw.Read(c.flushOnce)
	return cmp.Or(c.flushErr, err)
}

// flushStep is called before the wait of flushIfSilent, and after it.
func (c *conn) flushStep(fd uintptr) (done bool) {
	if c.flushed {
		return true
	}

	c.flushed, c.flushErr = true, errNotSilent
	if isEmpty(fd) {
		c.flushErr = c.out.Flush()
	}
	return c.flushErr != nil
}

// isEmpty reports whether a socket is open, and has nothing to read. If it has, a byte is lost.
func isEmpty(fd uintptr) bool {
	var one [1]byte
	_, err := syscall.Read(int(fd), one[:])
	return err == syscall.EAGAIN
}

// drained reports whether TLS holds no whole record that it has read ahead. It reads nothing from the socket.
func (c *conn) drained() bool {
	secure, ok := c.stream.(*tls.Conn)
	if !ok {
		return true
	}

	var one [1]byte
	_ = secure.SetReadDeadline(time.Unix(1, 0)) // if it is closed, the read fails in another way
	n, err := secure.Read(one[:])
	_ = secure.SetReadDeadline(time.Time{})
	return n == 0 && errors.Is(err, os.ErrDeadlineExceeded)
}

// Knock opens a connection, and closes it again.
func (b Backend) Knock(ctx context.Context) error {
	_, stream, err := b.dial(ctx)
	if err != nil {
		return err
	}
	return stream.Close()
}
