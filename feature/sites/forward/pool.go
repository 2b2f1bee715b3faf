package forward

import (
	"slices"
	"sync"
	"time"
)

const (
	maxIdle  = 256 // connections to one backend
	idleTime = 30 * time.Second
	// freshTime is how long a connection can be idle and still get a request that can't be repeated. A backend may close an idle
	// connection while a request is on its way, and nothing tells whether it has acted on that. No server's idle timeout is this short.
	freshTime = 50 * time.Millisecond
	// Such requests get new connections for distrustTime, after a backend has closed distrustAfter fresh ones in a row. A single one may
	// be a worker that has ended, and a busy backend would run out of ports.
	distrustTime, distrustAfter = time.Minute, 2
	// sweepEvery is the interval at which idle connections are examined.
	sweepEvery = 5 * time.Second
)

// pools holds the pool of each backend that was recently used.
type pools struct {
	mu sync.Mutex
	of map[Backend]*pool
}

func (ps *pools) get(b Backend) *pool {
	ps.mu.Lock()
	defer ps.mu.Unlock()

	p := ps.of[b]
	if p == nil {
		if len(ps.of) == 0 {
			ps.of = map[Backend]*pool{}
			time.AfterFunc(sweepEvery, func() { ps.sweep(time.Now()) })
		}
		p = &pool{backend: b}
		ps.of[b] = p
	}
	p.unused = 0
	return p
}

// sweep closes the connections that were idle for long, and forgets unused pools. It runs again while any pool is left.
func (ps *pools) sweep(now time.Time) {
	ps.mu.Lock()
	defer ps.mu.Unlock()

	for b, p := range ps.of {
		p.unused += sweepEvery
		retire := p.unused > idleTime
		p.sweep(now, retire)
		if retire {
			delete(ps.of, b)
		}
	}
	if len(ps.of) > 0 {
		time.AfterFunc(sweepEvery, func() { ps.sweep(time.Now()) })
	}
}

// pool holds the connections to one backend.
type pool struct {
	backend Backend
	http2   transports
	unused  time.Duration // since the last request; the mutex of pools guards it

	mu      sync.Mutex // guards the fields below
	idle    []*conn    // the most recent one last
	retired bool       // nothing sweeps it any more
	// losses counts the fresh connections that the backend has closed without notice since one was last used twice. Some close each.
	losses int
	// closedEarly is when they last reached distrustAfter.
	closedEarly time.Time
}

// take returns an idle connection, or nil. For a request that can't be repeated, it is silent. Any other request checks that when it is
// sent; see [conn.flushIfSilent].
func (p *pool) take(repeatable bool) *conn {
	for {
		c, closedEarly := p.pop()
		if c == nil {
			return nil
		}

		c.fresh = time.Since(c.idleSince) < freshTime
		if !repeatable && (!c.fresh || time.Since(closedEarly) < distrustTime) {
			c.close() // the new connection takes its place
			return nil
		}
		if repeatable || c.silent() {
			return c
		}
		p.lost(c)
	}
}

func (p *pool) pop() (c *conn, closedEarly time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if last := len(p.idle) - 1; last >= 0 {
		c, p.idle[last], p.idle = p.idle[last], nil, p.idle[:last]
	}
	return c, p.closedEarly
}

// lost closes a connection that the backend has given up since its last response.
func (p *pool) lost(c *conn) {
	c.close()

	p.mu.Lock()
	defer p.mu.Unlock()
	if c.fresh {
		p.losses++
	}
	if c.fresh && p.losses >= distrustAfter {
		p.closedEarly = time.Now()
	}
}

// put keeps a connection for another request.
func (p *pool) put(c *conn) {
	reused := !c.idleSince.IsZero()
	c.idleSince = time.Now()

	p.mu.Lock()
	defer p.mu.Unlock()
	if reused {
		p.losses, p.closedEarly = 0, time.Time{}
	}
	if p.retired || len(p.idle) >= maxIdle {
		c.close()
		return
	}
	p.idle = append(p.idle, c)
}

func (p *pool) sweep(now time.Time, retire bool) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.retired = retire
	p.idle = slices.DeleteFunc(p.idle, func(c *conn) bool {
		stale := retire || now.Sub(c.idleSince) >= idleTime || !c.silent()
		if stale {
			c.close()
		}
		return stale
	})
}
