package sites

import (
	"context"
	"io"
	"net"
	"sync/atomic"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites/forward"
	"starling.dev/starling/internal/netutil"
)

// body is the body of a request. It records activity in the lobby.
type body struct {
	io.ReadCloser
	place *netutil.Guest
	stall *stall // nil if the server buffers little of it

	// conn is the client's connection of HTTP/1, or nil. The server notices its end only after the whole body has been read.
	conn    net.Conn
	cancel  context.CancelCauseFunc // of the request
	wasHeld atomic.Bool
}

type bodyKey struct{}

// bodyOf returns the body of the request that has a context, or nil. Filters may have wrapped the request's own field.
func bodyOf(ctx context.Context) *body {
	b, _ := ctx.Value(bodyKey{}).(*body)
	return b
}

// hold notes that the request is about to wait in a hold, and reports whether it may. It accepts nil.
func (b *body) hold(backlogs *sharedPlaces, site api.Key) bool {
	if b == nil {
		return true
	}

	b.wasHeld.Store(true)
	return b.stall.hold(backlogs, site)
}

// cancelIfAbandoned cancels a request that was held if its client has left, and reports whether it did. That client may have sent
// the request again, so no pod must get it. It accepts nil.
func (b *body) cancelIfAbandoned() bool {
	if b == nil || !b.wasHeld.Load() || !forward.HasHungUp(b.conn) {
		return false
	}

	b.cancel(nil)
	return true
}

// Read implements io.Reader.
func (b *body) Read(p []byte) (int, error) {
	b.stall.set(flowing)
	n, err := b.ReadCloser.Read(p)
	b.place.Touch()
	if err == nil {
		b.stall.set(paused)
	}

	// The end of the connection arrives only behind a large body. The pod then lacks its last bytes.
	if err == io.EOF && b.cancelIfAbandoned() {
		return 0, io.ErrUnexpectedEOF
	}
	return n, err
}
