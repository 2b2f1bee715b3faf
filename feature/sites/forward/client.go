package forward

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Errors of [Client.Send], which may be joined with others.
var (
	// ErrTimeout means that the exchange made no progress within the timeout.
	ErrTimeout = errors.New("the response did not begin in time")
	// ErrClient marks a failure that says nothing about the backend.
	ErrClient = errors.New("the client's body is invalid or late, or it left before the backend was reached")
	// ErrUnsent means that the request was canceled before any of it was sent.
	ErrUnsent = errors.New("the request was not sent")
	// ErrHandshake means that the TLS handshake failed, so the backend has not seen the request.
	ErrHandshake = errors.New("the TLS handshake failed")
)

// maxHeader limits the header of a response, in bytes.
const maxHeader = 256 << 10

// Backend says where and how to connect. Requests to equal backends share connections.
type Backend struct {
	Address netip.AddrPort
	// Source is the IPv6 address to connect from, or zero. It must be local, but no link need have it.
	Source      netip.Addr
	HTTP2       bool
	TLS         TLS
	DialTimeout time.Duration // 0 leaves the limit to the kernel
	// Wary keeps requests off connections of HTTP/2 that were not heard from for freshTime. That costs handshakes. But if the backend's
	// machine is lost, a request fails unsent, and its repetition does not queue behind the kernel's retransmissions.
	Wary bool
}

// TLS configures the encryption of connections to a backend. The zero value is none.
type TLS struct {
	On         bool
	ServerName string `json:",omitempty"`
	// Roots holds certificates in PEM, one of which must verify the backend's for ServerName. If it is empty, any certificate is accepted.
	Roots string `json:",omitempty"`
}

func (t TLS) config(protocol string) *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(t.Roots)) // if there is none, each handshake fails
	return &tls.Config{ServerName: t.ServerName, RootCAs: roots, InsecureSkipVerify: t.Roots == "", NextProtos: []string{protocol}}
}

// dial returns a TCP connection, and the stream to use on it.
func (b Backend) dial(ctx context.Context) (*net.TCPConn, net.Conn, error) {
	if b.DialTimeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, b.DialTimeout)
		defer cancel()
	}

	dialer := net.Dialer{KeepAlive: 15 * time.Second}
	var from netip.AddrPort
	if b.Source.IsValid() {
		from, dialer.Control = netip.AddrPortFrom(b.Source, 0), bindFreely
	}
	tcp, err := dialer.DialTCP(ctx, "tcp", from, b.Address)
	if err != nil {
		return nil, nil, err
	}
	limitUnsent(tcp)
	if b.HTTP2 {
		limitUnacknowledged(tcp)
	}
	plain := newSocket(tcp)
	if !b.TLS.On {
		return tcp, plain, nil
	}

	protocol := "http/1.1"
	if b.HTTP2 {
		protocol = "h2"
	}
	secure := tls.Client(plain, b.TLS.config(protocol))
	if err := secure.HandshakeContext(ctx); err != nil {
		tcp.Close()
		return nil, nil, errors.Join(ErrHandshake, err)
	}
	return tcp, secure, nil
}

// bindFreely lets a socket have an address that no link has, and leaves the choice of its port to the connect.
func bindFreely(_, _ string, c syscall.RawConn) (failed error) {
	err := c.Control(func(fd uintptr) {
		for _, option := range []int{unix.IP_FREEBIND, unix.IP_BIND_ADDRESS_NO_PORT} {
			failed = errors.Join(failed, unix.SetsockoptInt(int(fd), unix.SOL_IP, option, 1))
		}
	})
	return errors.Join(err, failed)
}

// Client sends requests to backends, and keeps idle connections. The zero value is ready for concurrent use.
type Client struct {
	pools pools
}

// Send sends a request that [Normalize] has prepared, and returns when the response begins. Informational responses go to w at once.
// The caller must call Relay or Discard of the response.
//
// The timeout runs from the last progress of the request until the response begins, so it does not limit an upload that flows. 0 is no
// limit.
func (c *Client) Send(w http.ResponseWriter, r *http.Request, to Backend, timeout time.Duration) (*Response, error) {
	e := &exchange{w: w, r: r}
	e.watchdog.timeout = timeout
	if r.ContentLength != 0 {
		e.upload = newUpload(w, r, &e.watchdog)
	}

	send := e.sendHTTP1
	if to.HTTP2 {
		send = e.sendHTTP2
	}
	response, err := send(c.pools.get(to))
	if err != nil {
		err = e.explain(err)
		e.upload.stop()
		return nil, err
	}
	return response, nil
}

// Unsent reports whether a request failed before any of it reached the backend. Its body is then unread.
func Unsent(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return (ok && op.Op == "dial") || errors.Is(err, ErrHandshake) || errors.Is(err, ErrUnsent)
}

type beforeSendingKey struct{}

// BeforeSending returns a context whose request calls a function when it has a connection. If the context has ended by the time that
// the function returns, nothing of the request is sent, and its body is unread.
func BeforeSending(ctx context.Context, call func()) context.Context {
	return context.WithValue(ctx, beforeSendingKey{}, call)
}

// exchange is one request to one backend.
type exchange struct {
	w         http.ResponseWriter
	r         *http.Request
	upload    *upload // nil without a body
	watchdog  watchdog
	connected bool
}

// connect notes that the exchange has its connection.
func (e *exchange) connect() {
	e.connected = true
	if call, ok := e.r.Context().Value(beforeSendingKey{}).(func()); ok {
		call()
	}
}

// explain marks the failure of an exchange as a timeout, or as the client's fault.
func (e *exchange) explain(err error) error {
	late, left := e.watchdog.stop(), e.r.Context().Err() != nil
	if late {
		err = ErrTimeout
	}
	if e.upload.failed() {
		return errors.Join(err, *e.upload.broken.Load(), ErrClient)
	}
	if (left && !e.connected) || ((late || left) && e.upload.waits()) {
		return errors.Join(err, ErrClient)
	}
	return err
}

// inform passes an informational response on, such as 103 Early Hints.
func (e *exchange) inform(status int, header http.Header) {
	// The server sends 100 Continue when the body is first read, and nothing orders that with another response.
	mayContinue := e.r.Header["Expect"] != nil && e.upload.unfinished()
	if status == http.StatusContinue || mayContinue || !e.r.ProtoAtLeast(1, 1) {
		return
	}

	removeHopByHop(header)
	out := e.w.Header()
	final := out.Clone()
	addHeaders(out, header)
	e.w.WriteHeader(status)

	clear(out)
	addHeaders(out, final)
}
