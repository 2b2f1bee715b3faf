package sites

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/internal/netutil"
)

// upload sends a large body of HTTP/2 on a connection, and delivers the status.
func (c *changing) upload(conn context.Context) <-chan int {
	status := make(chan int, 1) // the only result
	go func() {
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(conn, http.MethodPut, "http://a/", zeros{})
		r.ProtoMajor = 2
		limit(netutil.NewLobby(1), c).ServeHTTP(w, r)
		status <- w.Code
	}()
	synctest.Wait()
	return status
}

func TestHeldUploadsCloseNoConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, backlogs := newChanging(nowhere, Traits{}), netutil.NewLobby(2)
		c.set(nil, restarting)
		var closed atomic.Int64
		for range 10 {
			conn, _ := net.Pipe()
			c.upload(withBacklog(backlogs)(t.Context(), closeCounter{conn, &closed}))
		}

		<-time.After(holdTime / 2)
		if closed.Load() != 0 || backlogs.Len() != 0 || c.held.len() != 10 {
			t.Errorf("%d connections were closed, %d have a backlog, and %d uploads wait; want 0, 0 and 10",
				closed.Load(), backlogs.Len(), c.held.len())
		}
	})
}

func TestFewConnectionsMayHaveHeldUploads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, backlogs := newChanging(nowhere, Traits{}), netutil.NewLobby(1)
		c.set(nil, restarting)
		connect := func() context.Context {
			conn, _ := net.Pipe()
			return withBacklog(backlogs)(t.Context(), conn)
		}

		first := connect()
		c.upload(first)
		for range maxHeldBacklogs/2 - 1 {
			c.upload(connect())
		}
		if oneMore := c.upload(connect()); len(oneMore) == 0 || <-oneMore != http.StatusServiceUnavailable {
			t.Error("an upload beyond the site's share does not get 503 at once")
		}
		if len(c.upload(first)) > 0 {
			t.Error("a second upload of one connection does not wait, although it needs no further buffer")
		}

		<-time.After(holdTime)
		synctest.Wait()
		if c.heldBacklogs.len() != 0 || c.held.len() != 0 {
			t.Errorf("after the hold, %d connections and %d requests have a place, want none", c.heldBacklogs.len(), c.held.len())
		}
	})
}

type closeCounter struct {
	net.Conn
	closed *atomic.Int64
}

func (c closeCounter) Close() error {
	c.closed.Add(1)
	return nil
}
