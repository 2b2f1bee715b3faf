package sites

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"starling.dev/starling/feature/sites/forward"
)

// A site can pass TLS through to its pods. crypto/tls reads the client's hello from a connection that records it. If the hello names
// such a site, the connection is detached from the HTTP server, and the pod gets the recording first.

var errPassedThrough = errors.New("the connection was passed through to a pod")

// recordingListener records the beginning of each connection, while any site passes TLS through.
type recordingListener struct {
	net.Listener
	table *atomic.Pointer[table]
}

// Accept implements net.Listener.
func (l recordingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil || !l.table.Load().passesThrough {
		return c, err
	}
	return &recordingConn{Conn: c, recording: true}, nil
}

type recordingConn struct {
	net.Conn
	// Only the handshake uses these. crypto/tls limits the length of a hello.
	recording bool
	recorded  []byte
	// detached makes the server's writes and its Close do nothing.
	detached atomic.Bool
}

// NetConn returns the wrapped connection.
func (c *recordingConn) NetConn() net.Conn { return c.Conn }

// Read implements net.Conn.
func (c *recordingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.recording {
		c.recorded = append(c.recorded, p[:n]...)
	}
	return n, err
}

// Write implements net.Conn.
func (c *recordingConn) Write(p []byte) (int, error) {
	if c.detached.Load() {
		return 0, errPassedThrough
	}
	return c.Conn.Write(p)
}

// Close implements net.Conn.
func (c *recordingConn) Close() error {
	if c.detached.Load() {
		return nil
	}
	return c.Conn.Close()
}

// passThrough is for tls.Config.GetConfigForClient. It ends the handshake if a pod is to do it.
func (h *handler) passThrough(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	c, ok := hello.Conn.(*recordingConn)
	if !ok {
		return nil, nil
	}
	recorded := c.recorded
	c.recording, c.recorded = false, nil

	s, ok := h.table.Load().site(nameOf(hello))
	if !ok || !s.TLS.Passthrough || len(s.Routes) == 0 {
		return nil, nil
	}

	sender, header := senderOf(c.RemoteAddr().String()), proxyHeaderOf(c)
	if !s.accepts(header, sender) {
		return nil, errUntrustedHeader
	}

	v := visit{site: s.Key, route: &s.Routes[0], client: cmp.Or(header.visitor, sender)}
	if o := v.route.Options; o != nil && len(o.Allow) > 0 && !o.Allow.Contains(v.client) {
		return nil, errors.New("the client's address has no access")
	}

	ctx, cancel := context.WithCancelCause(hello.Context())
	defer cancel(nil)
	v.visitor = &visitor{site: s.Key, client: v.client, cancel: cancel, isStream: true}
	if h.visitors.enter(v.visitor, s.Maintenance) != nil {
		return nil, errMaintenance
	}

	pod, err := h.connect(ctx, v)
	if err != nil {
		h.visitors.leave(v.visitor)
		return nil, err
	}
	c.detached.Store(true)
	_ = c.Conn.SetDeadline(time.Time{}) // that of the handshake
	h.visitors.stream(v.visitor, c.Conn)
	go func() {
		defer h.visitors.leave(v.visitor)
		splice(c.Conn, pod, recorded)
	}()
	return nil, errPassedThrough
}

// connect opens a connection to a pod of a route. It counts as one request.
func (p *pods) connect(ctx context.Context, v visit) (pod *net.TCPConn, err error) {
	began := p.now()
	defer func() { p.outcomes.countRoute(v.key(), err != nil, p.now().Sub(began)) }()

	s := newSearch(p, v)
	defer s.end()

	var last error
	for {
		to, err := s.next(ctx)
		if err != nil {
			return nil, cmp.Or(last, err)
		}

		attempt := p.now()
		p.breakers.admit(v.key(), to.pod, attempt)
		dialer := net.Dialer{Timeout: backendOf(v, to).DialTimeout}
		pod, last = dialer.DialTCP(ctx, "tcp", netip.AddrPort{}, to.pod)
		switch {
		case last == nil:
			p.recordDial(v, to.pod, "", attempt)
			return pod, nil
		case ctx.Err() != nil:
			return nil, last
		case !s.excuse(to, last):
			p.recordDial(v, to.pod, causeOf(nil, last, false), attempt)
		}
	}
}

// splice passes the bytes that were read from the client to the pod, and then joins the two.
func splice(client net.Conn, pod *net.TCPConn, first []byte) {
	defer client.Close()
	defer pod.Close()
	forward.Join(io.MultiReader(bytes.NewReader(first), client), client, pod, pod)
}
