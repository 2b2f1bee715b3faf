package dns

import (
	"context"
	"errors"
	"net/netip"
	"sync"
)

// The limits of one client, so that no pod can starve others: its concurrent upstream queries, and those with the ones that wait.
const (
	share      = 256
	maxPending = 4096
)

// errBusy means that a client has reached maxPending.
var errBusy = errors.New("the client has too many lookups in progress")

// shares gives the clients their turns with the upstream resolvers. The zero value is ready for use.
type shares struct {
	mu      sync.Mutex
	clients map[netip.Addr]*clientShare // only those with a pending query
}

type clientShare struct {
	pending int           // guarded by shares.mu
	running chan struct{} // has an element for each query that has its turn
}

// enter waits for a client's turn. The caller ends it with leave.
func (s *shares) enter(ctx context.Context, client netip.Addr) (leave func(), err error) {
	c, pending := s.add(client, 1)
	if pending > maxPending {
		s.add(client, -1)
		return nil, errBusy
	}

	select {
	case c.running <- struct{}{}:
		return func() {
			<-c.running
			s.add(client, -1)
		}, nil
	case <-ctx.Done():
		s.add(client, -1)
		return nil, ctx.Err()
	}
}

// add changes the number of a client's pending queries, and returns the new one.
func (s *shares) add(client netip.Addr, n int) (c *clientShare, pending int) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.clients == nil {
		s.clients = map[netip.Addr]*clientShare{}
	}
	c = s.clients[client]
	if c == nil {
		c = &clientShare{running: make(chan struct{}, share)}
		s.clients[client] = c
	}

	c.pending += n
	if c.pending == 0 {
		delete(s.clients, client)
	}
	return c, c.pending
}
