package gossip

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/identity"
	"starling.dev/starling/internal/wake"
)

// backlog limits the connections of one protocol that wait for Accept. More are closed.
const backlog = 64

// listener accepts the connections of other members that speak one protocol. Each is a
// *tls.Conn after its handshake, so an http.Server finds the ALPN protocol and the key,
// which [identity.PeerKey] reads.
type listener struct {
	t     *Transport
	conns chan net.Conn // backlog
	done  chan struct{}
	once  sync.Once
}

func newListener(t *Transport) *listener {
	return &listener{t: t, conns: make(chan net.Conn, backlog), done: make(chan struct{})}
}

func (l *listener) offer(c net.Conn) {
	select {
	case <-l.done:
		c.Close()
		return
	default:
	}
	select {
	case l.conns <- c:
	default:
		l.t.cfg.Log.Warn("too many connections are waiting; closed one", "from", c.RemoteAddr().String())
		c.Close()
	}
}

// Accept waits for the next connection.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

// Close ends Accept and closes the waiting connections. The transport keeps running.
func (l *listener) Close() error {
	l.once.Do(func() { close(l.done) })
	for {
		select {
		case c := <-l.conns:
			c.Close()
		default:
			return nil
		}
	}
}

// Addr returns the configured listen address of the transport.
func (l *listener) Addr() net.Addr {
	return net.TCPAddrFromAddrPort(l.t.cfg.Bind)
}

// APIListener returns the listener for other members' API connections. Serve it with an
// http.Server without a TLSConfig.
func (t *Transport) APIListener() net.Listener { return t.api }

// GossipListener returns the listener for other members' state exchanges.
func (t *Transport) GossipListener() net.Listener { return t.gossip }

// DialAPI opens a connection to another member's API: HTTP/2 over mutual TLS, after the
// handshake.
func (t *Transport) DialAPI(ctx context.Context, id crdt.MachineID) (net.Conn, error) {
	return t.dialMember(ctx, id, identity.ALPNAPI)
}

// DialGossip opens a connection to another member for a state exchange.
func (t *Transport) DialGossip(ctx context.Context, id crdt.MachineID) (net.Conn, error) {
	return t.dialMember(ctx, id, identity.ALPNGossip)
}

// Reach returns nil if the machine is connected or accepts a connection.
func (t *Transport) Reach(ctx context.Context, id crdt.MachineID) error {
	if t.connected(id) {
		return nil
	}
	c, err := t.DialGossip(ctx, id)
	if err != nil && t.Withdrawn(id) != "" {
		return errWithdrawn
	}
	if err != nil {
		return err
	}
	t.noteWithdrawn(id, "")
	return c.Close()
}

func (t *Transport) connected(id crdt.MachineID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[id]
	return p != nil && p.conn != nil
}

func (t *Transport) dialMember(ctx context.Context, id crdt.MachineID, proto string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, t.cfg.Timing.Dial)
	defer cancel()
	secure, err := t.connect(ctx, id, proto)
	if err != nil {
		return nil, err
	}
	return secure, nil
}

// HTTPClient returns the client for another member's API. All requests go to that machine,
// whatever host their URL names. The client has no timeout; requests carry contexts.
func (t *Transport) HTTPClient(id crdt.MachineID) *http.Client {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c := t.clients[id]; c != nil {
		return c
	}
	c := &http.Client{Transport: &http.Transport{
		ForceAttemptHTTP2: true,
		IdleConnTimeout:   time.Minute,
		HTTP2:             &http.HTTP2Config{SendPingTimeout: 10 * time.Second, PingTimeout: 5 * time.Second},
		DialTLSContext:    func(ctx context.Context, _, _ string) (net.Conn, error) { return t.DialAPI(ctx, id) },
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			return nil, errors.New("call another machine's API: the URL must begin with https://")
		},
	}}
	t.clients[id] = c
	return c
}

// headStart is the delay before the next address is dialed in parallel.
const headStart = 250 * time.Millisecond

// connect dials the machine at all its addresses and returns the first connection. It
// checks that the other side is that machine, and is admitted. It always tries the last
// address that worked, too, because Lookup may return a forged hint.
func (t *Transport) connect(ctx context.Context, id crdt.MachineID, proto string) (*tls.Conn, error) {
	if t.cfg.Filter != nil && !t.cfg.Filter(id) {
		return nil, fmt.Errorf("connect to %s: %w", id, errFiltered)
	}
	if proto != identity.ALPNAPI && !t.Present() {
		return nil, fmt.Errorf("connect to %s: this machine has withdrawn from the cluster", id)
	}
	addrs := t.cfg.Lookup(id)
	if last, ok := t.last.Load(id); ok && !slices.Contains(addrs, last.(string)) {
		addrs = append(slices.Clone(addrs), last.(string))
	}
	if len(addrs) == 0 {
		return nil, fmt.Errorf("connect to %s: %w", id, ErrUnknownMachine)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // cancels the remaining attempts
	first := make(chan *tls.Conn)
	errs := make(chan error, len(addrs))
	for i, addr := range addrs {
		go func() {
			wake.After(ctx, time.Duration(i)*headStart)
			secure, err := t.connectAt(ctx, id, addr, proto)
			if err != nil {
				errs <- fmt.Errorf("connect to %s at %s: %w", id, addr, err)
				return
			}
			select {
			case first <- secure:
			case <-ctx.Done():
				secure.Close()
				errs <- fmt.Errorf("connect to %s at %s: %w", id, addr, ctx.Err())
			}
		}()
	}
	var all error
	for range addrs {
		select {
		case secure := <-first:
			return secure, nil
		case err := <-errs:
			all = errors.Join(all, err)
		}
	}
	return nil, all
}

func (t *Transport) connectAt(ctx context.Context, id crdt.MachineID, addr, proto string) (*tls.Conn, error) {
	dialer := net.Dialer{Timeout: connectTimeout}
	raw, err := dialer.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	secure := tls.Client(t.raw(raw), t.tls.client[proto])
	if err := secure.HandshakeContext(ctx); err != nil {
		raw.Close()
		return nil, err
	}
	got, ok := t.admit(secure)
	switch {
	case !ok:
		err = errors.New("the machine is no longer admitted, or has too many open connections")
	case got != id:
		err = fmt.Errorf("another machine answers there: %s", got)
	}
	if err != nil {
		secure.Close()
		return nil, err
	}
	t.last.Store(id, addr)
	return secure, nil
}
