package gossip

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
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

	// The handshake of a frozen machine never ends. That must not take as long as a way through a carrier may.
	ctx, cancel := context.WithTimeout(ctx, t.cfg.Timing.Dial)
	defer cancel()
	d := &dial{t: t, id: id, proto: identity.ALPNGossip, directWithin: connectTimeout}
	c, err := d.run(ctx)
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
func (t *Transport) HTTPClient(id crdt.MachineID) *http.Client { return t.paths.clients(id).calls }

// BulkClient is like [Transport.HTTPClient], for long transfers. It has its own connection, since a call would wait behind all the
// data that a transfer has queued on a slow link.
func (p *Paths) BulkClient(id crdt.MachineID) *http.Client { return p.clients(id).bulk }

// apiClients are the clients for one member's API.
type apiClients struct{ calls, bulk *http.Client }

func (p *Paths) clients(id crdt.MachineID) apiClients {
	p.t.mu.Lock()
	defer p.t.mu.Unlock()

	c, known := p.t.clients[id]
	if !known {
		dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return p.t.DialAPI(ctx, id) }
		c = apiClients{calls: newAPIClient(dial), bulk: newAPIClient(dial)}
		p.t.clients[id] = c
	}
	return c
}

func newAPIClient(dial func(ctx context.Context, network, address string) (net.Conn, error)) *http.Client {
	return &http.Client{Transport: &http.Transport{
		ForceAttemptHTTP2: true,
		IdleConnTimeout:   time.Minute,
		HTTP2:             &http.HTTP2Config{SendPingTimeout: 10 * time.Second, PingTimeout: 5 * time.Second},
		DialTLSContext:    dial,
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			return nil, errors.New("call another machine's API: the URL must begin with https://")
		},
	}}
}
