package sites

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"reflect"
	"sync"
	"time"

	"starling.dev/starling/internal/syncs"
)

// A replaced server keeps its downloads and WebSockets for a while, but has no peer. So the connection over which it passed its
// listeners stays open. The successor sends the sites in maintenance over it, and gets a byte back when their visitors are evicted.

// relayTime is the timeout for that answer.
const relayTime = evictionGrace + 2*time.Second

// predecessor is a successor's end of that connection. The zero value has none.
type predecessor struct {
	mu     sync.Mutex
	conn   net.Conn // nil if there is no predecessor, or it has ended
	closed []Site   // the last list, also without a predecessor
	// answered is closed when the predecessor has answered the last list. It is nil before the first one.
	answered chan struct{}
}

// attach begins to relay to a replaced server.
func (p *predecessor) attach(conn net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.conn != nil {
		p.conn.Close()
	}
	p.conn = conn
	p.sendLocked()
}

// set relays the maintenance of the sites, if that has changed. It does not block.
func (p *predecessor) set(sites []Site) {
	var closed []Site
	for _, s := range sites {
		if s.Maintenance != nil {
			closed = append(closed, Site{Key: s.Key, Maintenance: s.Maintenance})
		}
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if !reflect.DeepEqual(closed, p.closed) {
		p.closed = closed
		p.sendLocked()
	}
}

func (p *predecessor) sendLocked() {
	if p.conn == nil {
		return
	}

	conn, closed, earlier := p.conn, p.closed, p.answered
	answered := make(chan struct{})
	p.answered = answered
	go func() {
		defer close(answered)
		if earlier != nil {
			<-earlier
		}
		if relay(conn, closed) != nil {
			p.detach(conn)
		}
	}()
}

// relay sends one list, and waits for its answer. It fails if the server has ended, or is of a release that closes the connection.
func relay(conn net.Conn, closed []Site) error {
	_ = conn.SetDeadline(time.Now().Add(relayTime)) // if it is closed, the write fails
	if err := json.NewEncoder(conn).Encode(closed); err != nil {
		return err
	}
	_, err := io.ReadFull(conn, make([]byte, 1))
	return err
}

func (p *predecessor) detach(conn net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	conn.Close()
	if p.conn == conn {
		p.conn = nil
	}
}

// lingers reports whether the predecessor still runs. It asks again for the next call.
func (p *predecessor) lingers() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conn == nil {
		return false
	}

	select {
	case <-p.answered:
		p.sendLocked()
	default:
	}
	return true
}

// pending returns a channel that is closed when the predecessor has answered, or nil.
func (p *predecessor) pending() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.answered
}

// closeSites applies the maintenance of the sites, here and in the servers that this one has replaced.
func (s *Server) closeSites(sites []Site) {
	s.handler.visitors.set(sites)
	s.predecessor.set(sites)
}

// evictions returns a channel for each eviction in progress, here and in those servers. It is closed at the eviction's end.
func (s *Server) evictions() []<-chan struct{} {
	list := s.handler.visitors.evictions()
	if answered := s.predecessor.pending(); answered != nil {
		list = append(list, answered)
	}
	return list
}

// obeySuccessor applies the lists that a successor sends, until the connection or the context ends.
func (s *Server) obeySuccessor(ctx context.Context, conn net.Conn) {
	for lists := json.NewDecoder(conn); ; {
		var closed []Site
		if lists.Decode(&closed) != nil {
			return
		}

		s.closeSites(closed)
		if !awaitAll(ctx, s.evictions()) {
			return
		}
		if _, err := conn.Write([]byte{0}); err != nil {
			return
		}
	}
}

// awaitAll reports whether all channels were closed before the context ended.
func awaitAll(ctx context.Context, ends []<-chan struct{}) bool {
	for _, ended := range ends {
		if !syncs.Await(ctx, ended) {
			return false
		}
	}
	return true
}
