package forward

import (
	"context"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"net/url"
	"strings"
	"sync"
	"time"
)

func (e *exchange) sendHTTP2(p *pool) (*Response, error) {
	var mu sync.Mutex // the transport passes informational responses from its own goroutine, maybe after it has failed
	returned := false

	ctx, cancel := context.WithCancel(e.r.Context())
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) {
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
