package sites

import (
	"context"
	"net"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/netutil"
)

// A client of HTTP/2 may send a window of bytes that no pod has taken yet. An upload needs a wide window on a long way, and the server
// buffers it if the pod is slow. So only a few connections may have such a backlog.
const (
	window = 2 << 20 // bytes, for each connection
	// smallBody is the size up to which the limit on requests bounds the backlog well enough.
	smallBody = 64 << 10
	// A body that nothing has read for stallTime counts as a backlog of its connection.
	stallTime   = 100 * time.Millisecond
	maxBacklogs = 192
	// maxHeldBacklogs limits the connections with a body that waits in a hold. Such a body is no fault of its client or of a slow pod,
	// so it evicts no connection, and is refused if there is no place.
	maxHeldBacklogs = 128
)

// backlog gives a connection a place in a lobby while any of its bodies is stalled. The connection is closed if it loses the place.
type backlog struct {
	conn   net.Conn
	places *netutil.Lobby

	mu      sync.Mutex // guards the fields below, and those of the connection's stalls
	stalled int
	place   *netutil.Guest // nil unless a body is stalled
	held    int
	release func() // frees its place among maxHeldBacklogs; nil unless a body is held
}

type backlogKey struct{}

// withBacklog returns a function for http.Server.ConnContext.
func withBacklog(places *netutil.Lobby) func(context.Context, net.Conn) context.Context {
	return func(ctx context.Context, c net.Conn) context.Context {
		return context.WithValue(ctx, backlogKey{}, &backlog{conn: c, places: places})
	}
}

// connOf returns the connection of a request's context, or nil.
func connOf(ctx context.Context) net.Conn {
	if b, ok := ctx.Value(backlogKey{}).(*backlog); ok {
		return b.conn
	}
	return nil
}

// stall watches one body. All methods accept nil.
type stall struct {
	of    *backlog
	timer *time.Timer
	state stallState
}

type stallState int

const (
	flowing stallState = iota // a read waits for the client, so nothing is buffered
	paused
	stalled
	held // it waits in a hold, and counts as that until it is read
	ended
)

// watchStall begins to watch a body that nothing reads yet.
func watchStall(ctx context.Context) *stall {
	b, ok := ctx.Value(backlogKey{}).(*backlog)
	if !ok {
		return nil
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	s := &stall{of: b, state: paused}
	s.timer = time.AfterFunc(stallTime, s.expire)
	return s
}

func (s *stall) expire() {
	b := s.of
	b.mu.Lock()
	defer b.mu.Unlock()
	if s.state != paused {
		return
	}

	s.state = stalled
	b.stalled++
	if b.stalled == 1 {
		b.place = b.places.Enter(netutil.AddressOf(b.conn.RemoteAddr().String()), func() { go b.conn.Close() })
		b.place.SetVisitor(proxyHeaderOf(b.conn).visitor)
	}
}

// hold exempts the body from counting as stalled until it is read. It reports false if its connection gets none of the places.
func (s *stall) hold(places *sharedPlaces, site api.Key) bool {
	if s == nil {
		return true
	}

	b := s.of
	b.mu.Lock()
	defer b.mu.Unlock()
	if s.state == held || s.state == ended {
		return true
	}

	if b.held == 0 {
		if !places.take(site) {
			return false
		}
		b.release = func() { places.release(site) }
	}
	b.held++
	s.setLocked(held)
	return true
}

// set notes that a read begins or returns, or that the request has ended.
func (s *stall) set(next stallState) {
	if s == nil {
		return
	}

	s.of.mu.Lock()
	defer s.of.mu.Unlock()
	s.setLocked(next)
}

func (s *stall) setLocked(next stallState) {
	switch b := s.of; s.state {
	case ended:
		return
	case stalled:
		b.stalled--
		if b.stalled == 0 {
			b.place.Leave()
			b.place = nil
		}
	case held:
		b.held--
		if b.held == 0 {
			b.release()
			b.release = nil
		}
	}

	s.state = next
	if next == paused {
		s.timer.Reset(stallTime)
	} else {
		s.timer.Stop()
	}
}
