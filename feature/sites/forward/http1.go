package forward

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"net/http/httputil"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/http/httpguts"
)

const (
	// continueTime is how long a body waits for 100 Continue, which a backend need not send.
	continueTime = time.Second
	// lastWriteTime is how long a connection waits for the end of its request after the response, in order to be used again.
	lastWriteTime = 50 * time.Millisecond
)

// sendHTTP1 uses an idle connection if there is one. If the backend has just closed that, it repeats the request on a new one.
func (e *exchange) sendHTTP1(p *pool) (*Response, error) {
	repeatable := Repeatable(e.r)
	if c := p.take(repeatable); c != nil {
		response, err := e.sendOn(p, c)
		unanswered := err != nil && c.allowed == maxHeader
		if !unanswered || e.watchdog.stop() || e.r.Context().Err() != nil || e.upload.failed() {
			return response, err
		}

		p.lost(c)
		if !repeatable {
			return nil, err
		}
	}

	c, err := dialConn(e.r.Context(), p.backend)
	if err != nil {
		return nil, err
	}
	return e.sendOn(p, c)
}

// stream1 is an exchange on its connection.
type stream1 struct {
	pool *pool
	conn *conn
	// release stops the watch for a client that leaves, and reports whether it was in time.
	release func() bool
	// private means that the connection belongs to this request's user, and ends with the exchange.
	private bool

	// With a body: sent gets the result of writing it, and proceed ends its wait for 100 Continue.
	sent    chan error
	proceed chan struct{}
}

func (e *exchange) sendOn(p *pool, c *conn) (*Response, error) {
	c.allowed = maxHeader
	e.connect()
	if err := e.r.Context().Err(); err != nil {
		c.close()
		e.connected = false
		return nil, errors.Join(ErrUnsent, err)
	}

	e.watchdog.start(c.close)
	s := &stream1{pool: p, conn: c, release: context.AfterFunc(e.r.Context(), c.close), private: logsConnectionIn(e.r.Header)}

	err := s.write(e)
	var head *http.Response
	if err == nil {
		head, err = s.readHead(e)
	}
	if err == nil && e.watchdog.stop() {
		err = ErrTimeout
	}
	if err != nil {
		s.end(false)
		return nil, err
	}

	c.allowed = math.MaxInt64
	return &Response{Response: head, exchange: e, stream: s}, nil
}

// write sends the request. A body follows in the background.
func (s *stream1) write(e *exchange) error {
	out := s.conn.out
	chunked := e.r.ContentLength < 0 || (e.upload != nil && len(e.r.Trailer) > 0)
	if e.r.Host == "" { // as from HTTP/1.0
		e.r.Host = s.pool.backend.Address.String()
	}
	writeHead(out, e.r, chunked)
	if reused := !s.conn.idleSince.IsZero(); reused && Repeatable(e.r) {
		return s.conn.flushIfSilent()
	}
	if e.upload == nil {
		return out.Flush()
	}

	s.sent, s.proceed = make(chan error, 1), make(chan struct{}, 1)
	expects := httpguts.HeaderValuesContainsToken(e.r.Header["Expect"], "100-continue")
	go func() {
		err := s.writeBody(e.upload, chunked, expects)
		if e.upload.failed() {
			s.conn.close() // after other failures, the backend's response may still say why
		}
		s.sent <- err
	}()
	return nil
}

// framing lists the headers that writeHead writes itself.
var framing = map[string]bool{"Host": true, "Content-Length": true, "Transfer-Encoding": true, "Trailer": true}

// writeHead writes the request line and the header. The next Flush returns any error.
func writeHead(out *bufio.Writer, r *http.Request, chunked bool) {
	write := func(parts ...string) {
		for _, part := range parts {
			_, _ = out.WriteString(part)
		}
	}

	header := r.Header
	if header["Upgrade"] != nil {
		header = spellWebSocket(header)
	}
	write(r.Method, " ", r.RequestURI, " HTTP/1.1\r\nHost: ", r.Host, "\r\n")
	_ = header.WriteSubset(out, framing)

	expectsBody := r.Method == http.MethodPost || r.Method == http.MethodPut || r.Method == http.MethodPatch
	switch {
	case chunked && len(r.Trailer) > 0:
		write("Transfer-Encoding: chunked\r\nTrailer: ", strings.Join(slices.Sorted(maps.Keys(r.Trailer)), ", "), "\r\n")
	case chunked:
		write("Transfer-Encoding: chunked\r\n")
	case r.ContentLength > 0 || expectsBody || r.Header["Content-Length"] != nil:
		write("Content-Length: ", strconv.FormatInt(r.ContentLength, 10), "\r\n")
	}
	write("\r\n")
}

func (s *stream1) writeBody(body *upload, chunked, expects bool) error {
	out := s.conn.out

	// A short body shares its packet with the header.
	if short := !chunked && body.r.ContentLength <= int64(out.Available()); expects || !short {
		if err := out.Flush(); err != nil {
			return err
		}
	}
	if expects {
		select {
		case <-s.proceed:
		case <-time.After(continueTime):
		}
	}

	if !chunked {
		return copyAll(flushing{out, out}, body)
	}

	chunks := httputil.NewChunkedWriter(out)
	if err := copyAll(flushing{chunks, out}, body); err != nil {
		return err
	}
	_ = chunks.Close() // Flush returns the errors
	_ = body.r.Trailer.Write(out)
	_, _ = out.WriteString("\r\n")
	return out.Flush()
}

// readHead returns the first response that is not informational.
func (s *stream1) readHead(e *exchange) (*http.Response, error) {
	for {
		head, err := http.ReadResponse(s.conn.in, e.r)
		switch {
		case err != nil:
			return nil, err
		case head.StatusCode < http.StatusContinue:
			return nil, fmt.Errorf("the status %d is invalid", head.StatusCode)
		case head.StatusCode == http.StatusSwitchingProtocols:
			return head, checkUpgrade(e.r, head)
		case head.StatusCode >= http.StatusOK:
			return head, nil
		case head.StatusCode == http.StatusContinue:
			select {
			case s.proceed <- struct{}{}:
			default:
			}
		}
		e.inform(head.StatusCode, head.Header)
	}
}

func checkUpgrade(r *http.Request, head *http.Response) error {
	chosen := upgradeOf(head.Header)
	if chosen == "" || r.ContentLength != 0 || !httpguts.HeaderValuesContainsToken(r.Header["Upgrade"], chosen) {
		return errors.New("the backend switched to a protocol that the client did not offer")
	}
	return nil
}

// flushWith implements stream. A response that arrives in one piece then leaves in one piece.
func (s *stream1) flushWith(flush func()) (handled bool) {
	s.conn.beforeWait = flush
	return true
}

// end implements stream.
func (s *stream1) end(reusable bool) {
	c := s.conn
	c.beforeWait = nil
	if s.release() && reusable && !s.private && c.in.Buffered() == 0 && s.bodySent() {
		s.pool.put(c)
		return
	}
	c.close()
}

func (s *stream1) bodySent() bool {
	if s.sent == nil {
		return true
	}

	select {
	case err := <-s.sent:
		return err == nil
	case <-time.After(lastWriteTime):
		return false
	}
}

// flushing is a writer that flushes a buffer after each write.
type flushing struct {
	to     io.Writer
	buffer *bufio.Writer
}

// Write implements io.Writer.
func (f flushing) Write(p []byte) (int, error) {
	n, err := f.to.Write(p)
	if err != nil {
		return n, err
	}
	return n, f.buffer.Flush()
}

type buffer [32 << 10]byte

var buffers = sync.Pool{New: func() any { return new(buffer) }}

// copyAll is io.Copy with a buffer from a pool.
func copyAll(to io.Writer, from io.Reader) error {
	b := buffers.Get().(*buffer)
	defer buffers.Put(b)

	for {
		n, readErr := from.Read(b[:])
		if n > 0 {
			if _, err := to.Write(b[:n]); err != nil {
				return err
			}
		}
		if errors.Is(readErr, io.EOF) {
			return nil
		}
		if readErr != nil {
			return readErr
		}
	}
}
