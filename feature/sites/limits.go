package sites

import (
	"bufio"
	"context"
	"net"
	"net/http"
	"runtime"
	"sync"
	"time"

	"starling.dev/starling/internal/netutil"
)

// Limits for clients. An idle connection uses about 20 KB, or 50 KB with TLS. A request that waits
// for its client or its pod uses about 100 KB.
const (
	maxConns    = 4096
	maxRequests = 2048 // HTTP/2 allows many on one connection
	maxHeader   = 32 << 10
	maxFrame    = 16 << 10 // of HTTP/2; each connection keeps a buffer for its longest one
	// headerTime is the timeout for receiving a request's header.
	headerTime = 10 * time.Second
	// deafTime is the timeout for an HTTP/2 connection that accepts no byte.
	deafTime = time.Minute
	// idleTime is the timeout for a connection without a request.
	idleTime = 2 * time.Minute
)

// limit gives each request a place in a lobby while it is served.
func limit(places *netutil.Lobby, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r, cancel := cancelable(r)
		defer cancel(nil)
		ctx := r.Context()

		out := &answer{ResponseWriter: w}
		place := places.Enter(netutil.AddressOf(r.RemoteAddr), func() {
			cancel(nil)
			go out.abort()
		})
		place.SetVisitor(proxyHeaderOf(connOf(ctx)).visitor)
		out.place = place
		defer out.end()

		if r.ContentLength != 0 {
			b := &body{ReadCloser: r.Body, place: place, cancel: cancel}
			if r.ProtoMajor == 1 {
				b.conn = connOf(ctx)
			}
			if r.ProtoMajor == 2 && (r.ContentLength < 0 || r.ContentLength > smallBody) {
				b.stall = watchStall(ctx)
				defer b.stall.set(ended)
				// The server leaves unread bytes with the request, and a stopped timer can keep that alive for long.
				defer b.Close()
			}
			r = r.WithContext(context.WithValue(ctx, bodyKey{}, b))
			r.Body = b
		}
		h.ServeHTTP(out, r)

		// After the handler, the server waits for the client's window in a goroutine without a place. Waiting here costs a packet.
		if r.ProtoMajor == 2 && out.written && runtime.NumGoroutine() > places.Places() {
			_ = http.NewResponseController(w).Flush()
		}
	})
}

type cancelKey struct{}

// cancelable returns a request with the function that cancels it. All callers for one request share a context, since each further one
// takes six allocations.
func cancelable(r *http.Request) (*http.Request, context.CancelCauseFunc) {
	if cancel, ok := r.Context().Value(cancelKey{}).(context.CancelCauseFunc); ok {
		return r, cancel
	}

	ctx, cancel := context.WithCancelCause(r.Context())
	return r.WithContext(context.WithValue(ctx, cancelKey{}, cancel)), cancel
}

// answer is the response to a client. It records activity in the lobby.
type answer struct {
	http.ResponseWriter
	place   *netutil.Guest
	written bool // it has a body

	mu    sync.Mutex
	ended bool // the writer must no longer be used
}

// abort makes each wait for the client fail. It may block.
func (a *answer) abort() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.ended {
		return
	}

	control, past := http.NewResponseController(a.ResponseWriter), time.Unix(1, 0)
	_, _ = control.SetReadDeadline(past), control.SetWriteDeadline(past) // the connection may be closed already
}

func (a *answer) end() {
	a.place.Leave()

	a.mu.Lock()
	defer a.mu.Unlock()
	a.ended = true
}

// Write implements io.Writer.
func (a *answer) Write(b []byte) (int, error) {
	a.written = true
	n, err := a.ResponseWriter.Write(b)
	a.place.Touch()
	return n, err
}

// Hijack takes over the connection, for example for a WebSocket. The request then leaves its place,
// and only the connection keeps one.
func (a *answer) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	a.end()
	return http.NewResponseController(a.ResponseWriter).Hijack()
}

// Unwrap gives http.ResponseController access to the other methods of the writer.
func (a *answer) Unwrap() http.ResponseWriter { return a.ResponseWriter }
