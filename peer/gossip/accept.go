package gossip

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/retry"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer/identity"
)

// maxOpen limits the open connections of one member, API included. More are refused. A
// common limit would let one member keep the others out.
const maxOpen = 256

// joinTime is the timeout of a whole exchange with a newcomer.
const joinTime = 15 * time.Second

// accept accepts connections until ctx ends, which closes the listener.
func (t *Transport) accept(ctx context.Context, tasks *sync.WaitGroup) error {
	backoff := retry.Backoff{First: 5 * time.Millisecond, Max: time.Second}
	for {
		raw, err := t.listener.Accept()
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, net.ErrClosed):
			return err
		case err != nil:
			// The process may be out of file descriptors. Open connections still work, so
			// try again later.
			t.cfg.Log.Warn("accept a connection", "err", err)
			syncs.After(ctx, backoff.Next())
			continue
		}
		backoff.Reset()
		g := t.newGuest(raw, crdt.MachineID{})
		tasks.Go(func() { t.greet(ctx, g) })
	}
}

// greet authenticates a connection and passes it to the handler of its protocol.
func (t *Transport) greet(ctx context.Context, g *guest) {
	defer g.leave()
	raw := t.relay.take(ctx, g)
	if raw == nil {
		return
	}
	secure, err := t.shake(ctx, raw, g.via)
	if err != nil {
		t.cfg.Log.Debug("refuse a connection", "from", g.RemoteAddr().String(), "err", err)
		return
	}
	proto := secure.ConnectionState().NegotiatedProtocol
	if proto == identity.ALPNJoin && secure.ConnectionState().ServerName == SponsorName {
		t.paths.newcomers.passOn(ctx, secure)
		return
	}
	if proto == identity.ALPNJoin {
		t.receive(ctx, secure)
		return
	}
	if proto == identity.ALPNUser {
		if t.cfg.User != nil {
			t.cfg.User(ctx, secure, g.leave)
		}
		_ = secure.Close()
		return
	}
	id, ok := t.admit(secure)
	if !ok {
		if proto == identity.ALPNFrames {
			t.sendRemovalProof(ctx, secure, id)
		}
		secure.Close()
		return
	}
	g.leave()
	if proto != identity.ALPNGossip && !t.screen(ctx, secure, id) { // by gossip, a clone finds the members that refuse it
		secure.Close()
		return
	}
	if g.via.IsZero() {
		t.noteReached(secure)
	}
	switch proto {
	case identity.ALPNPassage:
		t.paths.passages.serve(ctx, secure, id)
	case identity.ALPNTunnel:
		t.paths.tunnels.offer(secure)
	case identity.ALPNAPI:
		t.api.offer(secure)
	case identity.ALPNGossip:
		t.gossip.offer(secure)
	default:
		t.welcome(ctx, secure, id)
	}
}

func (t *Transport) shake(ctx context.Context, raw net.Conn, via crdt.MachineID) (*tls.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, t.cfg.Timing.Dial)
	defer cancel()
	secure := tls.Server(t.raw(raw, via), t.tls.server)
	if err := secure.HandshakeContext(ctx); err != nil {
		raw.Close()
		return nil, err
	}
	return secure, nil
}

// admit starts to track a member's connection. It then checks the key again: the key may
// have been removed since the handshake, and Recheck only sees tracked connections.
func (t *Transport) admit(secure *tls.Conn) (crdt.MachineID, bool) {
	key, err := identity.PeerKey(secure.ConnectionState())
	if err != nil || !t.track(secure.NetConn().(*rawConn), key) {
		return crdt.MachineID{}, false
	}
	_, ok := t.cfg.Trust.Admitted(key)
	if ok && secure.ConnectionState().NegotiatedProtocol == identity.ALPNPassage {
		t.paths.passages.keys.Store(identity.IDOf(key), key)
	}
	return identity.IDOf(key), ok && t.paths.passages.admits(viaOf(secure))
}

// track records a member's connection until it closes. It returns false if the member has
// too many.
func (t *Transport) track(raw *rawConn, key ed25519.PublicKey) bool {
	raw.closed = func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.open, raw)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	same := 0
	for _, other := range t.open {
		if other.Equal(key) {
			same++
		}
	}
	if t.spawn == nil || same >= maxOpen {
		return false
	}
	t.open[raw] = key
	return true
}

func (t *Transport) noteReached(c net.Conn) {
	local, remote := addrOf(c.LocalAddr()), addrOf(c.RemoteAddr())
	if t.cfg.OnReached != nil && local.IsValid() && remote.IsValid() {
		t.cfg.OnReached(local, remote)
	}
}

// welcome serves a member's frames, unless another connection to that member is kept.
func (t *Transport) welcome(ctx context.Context, secure *tls.Conn, id crdt.MachineID) {
	c := t.newConn(secure, id, id)
	defer c.close()
	if c.dark != nil && c.dark() {
		return
	}
	if err := secure.SetWriteDeadline(time.Now().Add(t.cfg.Timing.Dial)); err != nil {
		return
	}
	if reason := t.Withdrawn(t.self); reason != "" {
		_, _ = secure.Write(appendFrame(nil, frame{frameRefuse, append([]byte{byte(refuseWithdrawn)}, reason...)}))
		return
	}
	if id == t.self || !t.register(c) {
		_, _ = secure.Write(appendFrame(nil, frame{frameRefuse, []byte{byte(refuseDuplicate)}}))
		return
	}
	// The dialer expects this frame first, so it is written before the writer starts.
	if _, err := secure.Write(appendFrame(nil, frame{kind: frameWelcome})); err != nil {
		c.close() // serve notices this and unregisters the connection
	}
	t.serve(ctx, c)
}

// sendRemovalProof sends a removed machine the proof of its removal.
func (t *Transport) sendRemovalProof(ctx context.Context, secure *tls.Conn, id crdt.MachineID) {
	if t.cfg.Removed == nil || !t.cfg.Removed(id) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, joinTime)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { secure.NetConn().Close() })
	defer stop()
	if proof := t.cfg.RemovalProof(ctx, id); len(proof) > 0 && len(proof) < MaxFrame {
		_, _ = secure.Write(appendFrame(nil, frame{frameRefuse, append([]byte{byte(refuseRemoved)}, proof...)}))
	}
}

// receive passes a newcomer's connection to cfg.Join.
func (t *Transport) receive(ctx context.Context, secure *tls.Conn) {
	defer secure.Close()
	if t.cfg.Join == nil {
		return
	}
	stop := context.AfterFunc(ctx, func() { secure.NetConn().Close() })
	defer stop()
	if err := secure.SetDeadline(time.Now().Add(joinTime)); err != nil {
		return
	}
	t.cfg.Join(ctx, secure)
}

// rawConn is the socket below TLS. It counts the bytes sent and calls closed when it is
// closed.
type rawConn struct {
	net.Conn
	traffic *traffic
	once    sync.Once
	closed  func()
	// via is the machine at the other end of the socket, if an earlier handshake on it has shown that (passage.go). It is either
	// the peer itself, or a carrier.
	via crdt.MachineID
}

func (t *Transport) raw(c net.Conn, via crdt.MachineID) *rawConn {
	return &rawConn{Conn: c, traffic: &t.traffic, via: via}
}

// Write writes to the socket and counts the bytes.
func (c *rawConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.traffic.out.Add(uint64(n))
	return n, err
}

// Close closes the socket.
func (c *rawConn) Close() error { return c.release().Close() }

// release ends the tracking of the socket, and returns it.
func (c *rawConn) release() net.Conn {
	c.once.Do(func() {
		if c.closed != nil {
			c.closed()
		}
	})
	return c.Conn
}
