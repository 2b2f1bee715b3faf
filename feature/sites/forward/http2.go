package forward

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// The transport resends a request without a body if the backend refuses its stream, and goes on for a minute.
// So an exchange counts how often its request is written: at most maxWrites times if it is [Repeatable], and otherwise once.
const maxWrites = 3

var errReset = errors.New("the backend has reset the request")

func (e *exchange) sendHTTP2(p *pool) (*Response, error) {
	var mu sync.Mutex // the transport passes informational responses from its own goroutine, maybe after it has failed
	returned := false

	var writes atomic.Int32
	isSpent := func() bool { return writes.Load() >= maxWrites || (writes.Load() > 0 && !Repeatable(e.r)) }

	ctx, cancel := context.WithCancel(e.r.Context())
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		WroteHeaders: func() { writes.Add(1) },
		GotConn: func(httptrace.GotConnInfo) {
			if isSpent() {
				cancel()
			}
			e.connect() // the transport checks the context once more before it writes
			e.watchdog.start(cancel)
		},
		Got1xxResponse: func(status int, header textproto.MIMEHeader) error {
			mu.Lock()
			defer mu.Unlock()
			if !returned {
				e.inform(status, http.Header(header))
			}
			return nil
		},
	})
	transport := p.http2.take(p.backend, time.Now())
	head, err := transport.RoundTrip(e.outgoing(p.backend).WithContext(ctx))

	mu.Lock()
	returned = true
	mu.Unlock()

	if err == nil && e.watchdog.stop() {
		head.Body.Close()
		err = ErrTimeout
	}
	isStopped := ctx.Err() != nil && e.r.Context().Err() == nil
	if err != nil && isSpent() && (isStopped || Unsent(err)) {
		err = errReset // the failure of the resend must not hide that the backend has seen the request
	}
	if err != nil {
		cancel()
		return nil, err
	}

	p.http2.hear(transport, time.Now())
	return &Response{Response: head, exchange: e, stream: stream2{cancel, head.Body, &p.http2, transport}}, nil
}

// outgoing returns the request in the form that the transport sends unchanged.
func (e *exchange) outgoing(to Backend) *http.Request {
	r := e.r
	out := &http.Request{
		Method: r.Method, Host: r.Host, Header: r.Header.Clone(), ContentLength: r.ContentLength, Trailer: r.Trailer,
		URL: &url.URL{Scheme: "http", Host: to.Address.String(), Opaque: r.RequestURI},
	}
	if strings.HasPrefix(r.RequestURI, "//") {
		out.URL.Opaque = "//" + r.Host + r.RequestURI // or its beginning would count as a host
	}
	if e.upload != nil {
		out.Body = e.upload
	}

	// HTTP/2 has no upgrades, so the backend answers as if there were no offer.
	delete(out.Header, "Connection")
	delete(out.Header, "Upgrade")
	if out.Header["User-Agent"] == nil {
		out.Header["User-Agent"] = nil // or the transport adds its own
	}
	return out
}

// stream2 is an exchange over HTTP/2.
type stream2 struct {
	cancel    context.CancelFunc
	body      io.Closer
	of        *transports
	transport *http.Transport
}

// flushWith implements stream.
func (stream2) flushWith(func()) (handled bool) { return false }

// end implements stream.
func (s stream2) end(bool) {
	s.cancel() // or Close would wait for the client's body
	s.body.Close()
	s.of.release(s.transport)
}
