package client

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"io"
	"net"
	"net/http"
	"sync"
)

// maxSequential bounds the request of a call in HTTP/1.1. A peer that refuses a larger one may close the connection before it is sent.
const maxSequential = 32 << 10

// switcher is a connection whose peer accepts the start of HTTP/2 after requests in HTTP/1.1.
type switcher interface{ CanSwitch() bool }

// sequential makes small calls in HTTP/1.1, while they come one at a time. The first other request hands the connection over to
// HTTP/2, which then carries everything. So a client has the cheaper protocol without a second connection.
type sequential struct {
	dial    func(context.Context) (net.Conn, error)
	streams *http.Transport

	mu       sync.Mutex // guards the fields below
	idle     *idleConn  // or nil
	busy     bool       // a call has the connection
	switched bool       // never reset
}

// idleConn is a connection between two calls.
type idleConn struct {
	net.Conn
	// in is nil for a new connection that only waits for HTTP/2.
	in *bufio.Reader
	// readable is closed when a byte has arrived, or the connection has ended. Until then a goroutine has in.
	readable chan struct{}
}

func newIdleConn(conn net.Conn, in *bufio.Reader) *idleConn {
	c := &idleConn{Conn: conn, in: in, readable: make(chan struct{})}
	go func() {
		defer close(c.readable)
		_, _ = in.Peek(1) // the next read gets the error again
	}()
	return c
}

// Read implements io.Reader.
func (c *idleConn) Read(b []byte) (int, error) {
	<-c.readable
	return c.in.Read(b)
}

// RoundTrip implements http.RoundTripper.
func (s *sequential) RoundTrip(r *http.Request) (*http.Response, error) {
	isSmallCall := r.Header.Get("Content-Type") == "application/proto" && r.ContentLength <= maxSequential &&
		(r.ContentLength > 0 || r.Body == nil || r.Body == http.NoBody)
	if !s.acquire(isSmallCall) {
		return s.streams.RoundTrip(r)
	}

	conn, err := s.connect(r.Context())
	if err != nil {
		s.release(nil, false)
		return nil, err
	}

	idle, reused := conn.(*idleConn)
	if !reused {
		if c, ok := conn.(switcher); !ok || !c.CanSwitch() {
			s.release(&idleConn{Conn: conn}, true)
			defer s.CloseIdleConnections() // if another request has dialed meanwhile
			return s.streams.RoundTrip(r)
		}
		idle = newIdleConn(conn, bufio.NewReader(conn))
	}

	answer, next, err := exchange(idle, r)
	s.release(next, false)
	return answer, err
}

// acquire reports whether a request goes in HTTP/1.1. If not, no later one does.
func (s *sequential) acquire(isSmallCall bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.switched || s.busy || !isSmallCall {
		s.switched = true
		return false
	}
	s.busy = true
	return true
}

// release ends a call, and keeps a connection for the next request.
func (s *sequential) release(conn *idleConn, switches bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.busy, s.idle, s.switched = false, conn, s.switched || switches
}

// connect returns the idle connection if it is still open, or else a new one.
func (s *sequential) connect(ctx context.Context) (net.Conn, error) {
	if idle := s.take(); idle != nil {
		if idle.in == nil {
			return idle.Conn, nil
		}
		select {
		case <-idle.readable: // a peer sends nothing unasked
			idle.Close()
		default:
			return idle, nil
		}
	}

	// The connection outlives the request.
	dialing, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, cancel)()
	return s.dial(dialing)
}

func (s *sequential) take() *idleConn {
	s.mu.Lock()
	defer s.mu.Unlock()

	idle := s.idle
	s.idle = nil
	return idle
}

// CloseIdleConnections closes the connection, unless a request has it.
func (s *sequential) CloseIdleConnections() {
	if idle := s.take(); idle != nil {
		idle.Close()
	}
}

// exchange sends a request and reads the whole answer. It returns the connection for the next request, or closes it.
func exchange(c *idleConn, r *http.Request) (answer *http.Response, next *idleConn, err error) {
	stop := context.AfterFunc(r.Context(), func() { c.Close() })

	var request bytes.Buffer // so that it takes one packet
	var body []byte
	if err = r.Write(&request); err == nil {
		_, err = c.Write(request.Bytes())
	}
	if err == nil {
		<-c.readable
		answer, err = http.ReadResponse(c.in, r)
	}
	if err == nil {
		body, err = io.ReadAll(answer.Body)
		answer.Body = io.NopCloser(bytes.NewReader(body))
	}

	if stop() && err == nil && !answer.Close {
		return answer, newIdleConn(c.Conn, c.in), nil
	}
	c.Close()
	if err != nil {
		return nil, nil, cmp.Or(r.Context().Err(), err)
	}
	return answer, nil, nil
}
