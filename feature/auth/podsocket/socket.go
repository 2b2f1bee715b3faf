package podsocket

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/internal/syncs"
)

const (
	// maxOpen bounds the connections of one socket, so that a pod can't use up the peer's descriptors. Further ones wait.
	maxOpen = 256
	// retryAfter is the pause after a socket could not be opened, or could not accept a connection.
	retryAfter = time.Second
)

// socket is the open socket of one pod and role.
type socket struct {
	id       socketID
	listener net.Listener
	stop     context.CancelFunc // ends accept
	stopped  chan struct{}      // closed when accept has returned
	slots    chan struct{}      // has an element for each connection; its capacity is maxOpen

	mu    sync.Mutex
	conns map[*Conn]bool // the connections that are open
}

// accept sends the socket's connections to arrived until the context ends.
func (s *socket) accept(ctx context.Context, arrived chan<- *Conn, log *slog.Logger) {
	defer close(s.stopped)

	for {
		select {
		case s.slots <- struct{}{}:
		case <-ctx.Done():
			return
		}

		raw, err := s.listener.Accept()
		if err != nil {
			<-s.slots
			if ctx.Err() != nil {
				return
			}
			log.Warn("can't accept a connection of a pod", "pod", s.id.pod, "error", err)
			syncs.After(ctx, retryAfter)
			continue
		}

		conn := s.track(raw)
		select {
		case arrived <- conn:
		case <-ctx.Done():
			return // close ends the connection
		}
	}
}

// track records a connection, which holds its slot until it is closed.
func (s *socket) track(raw net.Conn) *Conn {
	conn := &Conn{Conn: raw, socket: s}
	conn.release = sync.OnceFunc(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.conns, conn)
		<-s.slots
	})

	s.mu.Lock()
	defer s.mu.Unlock()
	s.conns[conn] = true
	return conn
}

// open returns the connections that are open.
func (s *socket) open() []*Conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.conns))
}

// close closes the listener and all connections. The file stays.
func (s *socket) close() {
	s.stop()
	_ = s.listener.Close() // nothing is buffered
	<-s.stopped

	for _, conn := range s.open() {
		_ = conn.Close()
	}
}
