package forward

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"
)

// transports holds the connections of HTTP/2 to one backend. A transport closes its idle connections itself. The zero value is ready
// for use.
type transports struct {
	mu      sync.Mutex
	current *http.Transport // nil before the first request
	// heard is when current was created, or last got a response.
	heard time.Time
}

// take returns the transport for a request. If a wary backend may be lost, that is a new one, so the request has to dial.
func (ts *transports) take(b Backend, now time.Time) *http.Transport {
	ts.mu.Lock()
	defer ts.mu.Unlock()

	stale := b.Wary && now.Sub(ts.heard) >= freshTime
	if ts.current != nil && !stale {
		return ts.current
	}

	if ts.current != nil {
		go ts.current.CloseIdleConnections()
	}
	ts.current, ts.heard = newTransport(b), now
	return ts.current
}

// hear notes that a transport has got a response.
func (ts *transports) hear(t *http.Transport, now time.Time) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if t == ts.current {
		ts.heard = now
	}
}

// release notes the end of an exchange. A transport that was replaced keeps no idle connection.
func (ts *transports) release(t *http.Transport) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if t != ts.current {
		go t.CloseIdleConnections()
	}
}

func newTransport(b Backend) *http.Transport {
	protocols := new(http.Protocols)
	protocols.SetUnencryptedHTTP2(true) // to the transport, a connection with TLS is like any other
	return &http.Transport{
		Protocols: protocols, DisableCompression: true, IdleConnTimeout: idleTime, MaxResponseHeaderBytes: maxHeader,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			_, stream, err := b.dial(ctx)
			if err != nil {
				return nil, err
			}
			return struct{ net.Conn }{stream}, nil
		},
	}
}
