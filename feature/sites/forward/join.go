package forward

import (
	"io"
	"net"
	"sync/atomic"
	"time"
)

// halfOpenTime is the timeout for a backend's next bytes after its client has closed its half. Nothing would notice any more that the
// client's connection ends.
const halfOpenTime = 2 * time.Minute

// Join copies bytes in both directions until the backend ends, or either breaks off. It reads through fromClient and fromBackend, which
// may hold buffered bytes. The caller must then close both connections.
//
// Unlike netutil.Splice, it treats the two ends differently: a client is a stranger, and must not keep a pair open on its own.
func Join(fromClient io.Reader, client io.Writer, backend net.Conn, fromBackend io.Reader) {
	rest := &halfOpen{from: fromBackend, backend: backend}
	go func() {
		// A client that has only closed its half still gets the rest of the backend's bytes.
		half, ok := backend.(interface{ CloseWrite() error })
		if copyAll(backend, fromClient) != nil || !ok || half.CloseWrite() != nil {
			_ = backend.SetReadDeadline(time.Unix(1, 0))
			return
		}
		rest.limited.Store(true)
		rest.renew()
	}()
	_ = copyAll(client, rest)
}

// halfOpen reads from a backend, and limits each wait once the client has ended.
type halfOpen struct {
	from    io.Reader
	backend net.Conn
	limited atomic.Bool
}

func (h *halfOpen) renew() {
	if h.limited.Load() {
		_ = h.backend.SetReadDeadline(time.Now().Add(halfOpenTime)) // if it is closed, the read fails anyway
	}
}

// Read implements io.Reader.
func (h *halfOpen) Read(p []byte) (int, error) {
	h.renew()
	return h.from.Read(p)
}
