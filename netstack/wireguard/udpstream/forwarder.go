package udpstream

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"starling.dev/starling/internal/retry"
	"starling.dev/starling/internal/syncs"
)

const (
	// redialMin and redialMax bound the pause after a dial.
	redialMin, redialMax = 250 * time.Millisecond, 4 * time.Second
	// crossing is the time within which two connections count as dialled at once.
	crossing = 2 * time.Second
)

// Conn is a connection to the other end.
type Conn struct {
	net.Conn
	// Carrier names the machine that carries the connection. It is empty if there is none.
	Carrier string
}

// Config configures a [Forwarder]. All fields are required.
type Config struct {
	// Port is the local UDP port whose datagrams are forwarded.
	Port uint16
	// Dial opens a connection, which the other end passes to [Forwarder.Offer].
	Dial func(context.Context) (Conn, error)
	// Blame is told of a connection whose acknowledgements have stopped, before the next dial.
	Blame func(net.Conn)
	// Preferred is true at exactly one of the two ends. If both dial at once, its connection stays.
	Preferred bool
	Log       *slog.Logger
}

// Forwarder forwards datagrams between a local port and one other machine.
type Forwarder struct {
	cfg    Config
	socket *socket
	queue  *queue
	// current is the latest session, which may have ended. Only Run writes it.
	current atomic.Pointer[session]
	offers  chan Conn     // unbuffered, so that no connection is left in it
	done    chan struct{} // closed when Run takes no more offers
}

// Open opens a forwarder's socket in the calling thread's network namespace. Run closes it.
func Open(cfg Config) (*Forwarder, error) {
	s, err := openSocket(cfg.Port)
	if err != nil {
		return nil, err
	}
	return &Forwarder{cfg: cfg, socket: s, queue: newQueue(), offers: make(chan Conn), done: make(chan struct{})}, nil
}

// Addr returns the address that stands for the other machine.
func (f *Forwarder) Addr() netip.AddrPort { return f.socket.addr() }

// Carrier returns the carrier of the latest connection, or "".
func (f *Forwarder) Carrier() string {
	if s := f.current.Load(); s != nil {
		return s.conn.Carrier
	}
	return ""
}

// Mute sets whether the datagrams from the other machine are discarded.
func (f *Forwarder) Mute(on bool) { f.socket.muted.Store(on) }

// Offer takes a connection that the other end has dialled. The forwarder closes it.
func (f *Forwarder) Offer(conn Conn) {
	select {
	case f.offers <- conn:
	case <-f.done:
		conn.Close()
	}
}

// Run forwards until ctx ends. Call it once.
func (f *Forwarder) Run(ctx context.Context) {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	defer close(f.done)
	defer f.socket.close()

	dialled := make(chan Conn)
	tasks.Go(func() { f.socket.readInto(f.queue) })
	tasks.Go(func() { f.dialOnDemand(ctx, dialled) })

	for {
		var next *session
		select {
		case conn := <-f.offers:
			next = newSession(conn, !f.cfg.Preferred)
		case conn := <-dialled:
			next = newSession(conn, f.cfg.Preferred)
		case <-ctx.Done():
			return
		}

		f.adopt(next)
		tasks.Go(func() {
			err := next.run(ctx, f.socket, f.queue, f.cfg.Blame)
			f.cfg.Log.Debug("a connection for datagrams has ended", "carrier", next.conn.Carrier, "reason", err)
		})
	}
}

// adopt ends either the current session or the next one. An end dials only if it has no connection, so the newer one wins, unless
// both ends have dialled at once.
func (f *Forwarder) adopt(next *session) {
	old := f.current.Load()
	if old == nil {
		f.current.Store(next)
		return
	}

	crossed := old.preferred && !next.preferred && next.began.Sub(old.began) < crossing
	if crossed && !old.hasEnded() {
		next.end(errReplaced)
		return
	}
	old.end(errReplaced)
	f.current.Store(next)
}

// dialOnDemand dials whenever datagrams wait and there is no connection.
func (f *Forwarder) dialOnDemand(ctx context.Context, dialled chan<- Conn) {
	backoff := retry.Backoff{First: redialMin, Max: redialMax}
	for f.awaitDemand(ctx) {
		conn, err := f.cfg.Dial(ctx)
		if err != nil {
			f.cfg.Log.Debug("open a connection for datagrams", "error", err)
			f.queue.clear() // only a new datagram is worth another dial
			syncs.After(ctx, backoff.Next())
			continue
		}

		select {
		case dialled <- conn:
		case <-ctx.Done():
			conn.Close()
		}
		backoff.Reset()
		syncs.After(ctx, redialMin) // the other end may close each connection at once
	}
}

// awaitDemand waits until a datagram is queued while there is no connection. It returns false if ctx ends first.
func (f *Forwarder) awaitDemand(ctx context.Context) bool {
	for ctx.Err() == nil {
		if s := f.current.Load(); s != nil && !s.hasEnded() {
			syncs.Await(ctx, s.ended)
			continue
		}
		if !f.queue.isEmpty() {
			return true
		}
		syncs.Await(ctx, f.queue.demand)
	}
	return false
}
