package gossip

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/retry"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer/identity"
)

// peer is another machine, with its send queue and its connection, if any.
type peer struct {
	id    crdt.MachineID
	queue *queue
	// kick and rush have capacity 1. kick makes the keeper check the peer again. rush does
	// the same and ends the backoff before the next dial.
	kick, rush chan struct{}
	heard      atomic.Uint64 // counts its frames, over all connections

	// Guarded by Transport.mu.
	wanted bool // keep a connection open
	asked  bool // frames wait for a connection
	conn   *conn
	// needed is when the connection was opened, or was last wanted or pinged.
	needed time.Time
	// returns counts how often an unwanted connection was opened again for waiting frames.
	returns int
}

func (p *peer) poke()  { syncs.Signal(p.kick) }
func (p *peer) hurry() { syncs.Signal(p.rush) }

func (t *Transport) addPeerLocked(id crdt.MachineID) *peer {
	p := &peer{id: id, queue: newQueue(), kick: make(chan struct{}, 1), rush: make(chan struct{}, 1)}
	t.peers[id] = p
	if t.spawn != nil {
		ctx := t.ctx
		t.spawn(func() { t.keep(ctx, p) })
	}
	return p
}

// keep dials the peer whenever it needs a connection. It returns when ctx ends or the peer
// has been unused for a while.
func (t *Transport) keep(ctx context.Context, p *peer) {
	backoff := retry.Backoff{First: t.cfg.Timing.RedialMin, Max: t.cfg.Timing.RedialMax}
	for ctx.Err() == nil {
		if lacksConn, patience := t.needs(p); !lacksConn {
			backoff.Reset()
			if !p.await(ctx, patience) && t.settle(p) {
				return
			}
			continue
		}
		err := t.dial(ctx, p)
		if err == nil {
			continue
		}
		t.cfg.Log.Debug("connect to a member", "id", p.id.String(), "err", err)
		if !errors.Is(err, errDuplicate) {
			t.giveUp(p)
			if t.cfg.OnDoubt != nil && ctx.Err() == nil {
				t.cfg.OnDoubt(p.id)
			}
		}
		if p.backOff(ctx, jitter(backoff.Next())) {
			backoff.Reset()
		}
	}
}

// needs reports whether the peer needs a connection and has none, and how long to wait before it is settled.
func (t *Transport) needs(p *peer) (lacksConn bool, patience time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	patience = t.cfg.Timing.Idle
	if p.lingers(t.self) && t.cfg.Timing.Linger > 0 {
		patience = min(patience, p.lingerLeft(t.cfg.Timing.Linger))
	}
	return p.conn == nil && (p.wanted || p.asked), patience
}

// giveUp drops the waiting frames. They would be stale when the peer returns, and
// replication then compares the logs anyway.
func (t *Transport) giveUp(p *peer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p.conn == nil {
		p.queue.clear()
		p.asked = false
	}
}

// await waits for a signal. It returns false if none arrives within d.
func (p *peer) await(ctx context.Context, d time.Duration) (signalled bool) {
	select {
	case <-p.kick:
	case <-p.rush:
	case <-time.After(d):
		return false
	case <-ctx.Done():
	}
	return true
}

// backOff waits before the next dial. It returns true if a signal ended the wait early.
func (p *peer) backOff(ctx context.Context, d time.Duration) (rushed bool) {
	select {
	case <-time.After(d):
		return false
	case <-p.rush:
	case <-ctx.Done():
	}
	return true
}

// lingers reports whether this machine has opened a connection that it does not want. The caller holds Transport.mu.
func (p *peer) lingers(self crdt.MachineID) bool {
	return !p.wanted && p.conn != nil && p.conn.dialedBy == self
}

// maxReturns limits how often the linger of a connection doubles.
const maxReturns = 7

// lingerLeft returns the time until a lingering connection is closed. The caller holds Transport.mu.
func (p *peer) lingerLeft(linger time.Duration) time.Duration {
	if pinged := p.conn.lastPing.get(); pinged.After(p.needed) {
		p.needed = pinged
	}
	return time.Until(p.needed.Add(linger << p.returns))
}

// settle removes an unused peer, or closes a connection that has been idle or unwanted for long. Only
// the side that dialed closes it, so the machine that needs the connection ends up as the
// dialer.
func (t *Transport) settle(p *peer) (gone bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case p.wanted || p.asked:
		p.needed = time.Now()
	case p.conn == nil:
		delete(t.peers, p.id)
		return true
	case !p.lingers(t.self):
	case p.conn.idleFor(time.Now()) >= t.cfg.Timing.Idle && !p.conn.pingedWithin(t.cfg.Timing.Idle),
		t.cfg.Timing.Linger > 0 && p.lingerLeft(t.cfg.Timing.Linger) <= 0:
		p.conn.retire()
		p.needed = time.Now() // the connection takes a moment to end
	}
	return false
}

var (
	errDuplicate = errors.New("another connection with the machine is kept")
	errBusy      = errors.New("the machine accepts no more connections")
	errRemoved   = errors.New("the machine says that this one was removed from the cluster")
)

// dial connects to the peer at the first address that works.
func (t *Transport) dial(ctx context.Context, p *peer) error {
	ctx, cancel := context.WithTimeout(ctx, t.cfg.Timing.Dial)
	defer cancel()
	secure, err := t.connect(ctx, p.id, identity.ALPNFrames)
	if err != nil {
		return err
	}
	return t.adopt(ctx, p.id, secure)
}

// adopt serves a connection for frames that this machine has opened, unless another one is kept.
func (t *Transport) adopt(ctx context.Context, id crdt.MachineID, secure *tls.Conn) (err error) {
	c := t.newConn(secure, id, t.self)
	if err := t.awaitWelcome(c); err != nil {
		c.close()
		if twin, ok := errors.AsType[twinAt](err); ok {
			t.askTwin(ctx, string(twin))
		}
		return fmt.Errorf("connect to %s: %w", id, err)
	}
	if !t.register(c) {
		c.surplus = true
		c.retire()
		err = errDuplicate
	}
	t.mu.Lock()
	if t.spawn == nil {
		t.mu.Unlock() // closing takes the lock
		c.close()
		return context.Canceled
	}
	defer t.mu.Unlock()
	runCtx := t.ctx
	t.spawn(func() { t.serve(runCtx, c) })
	return err
}

func (t *Transport) awaitWelcome(c *conn) error {
	f, err := readFrame(c.in)
	switch {
	case err != nil:
		t.paths.carriers.blame(c.carrier, c.peer)
		return readError(err, c.timing.DeadAfter)
	case f.kind == frameWelcome:
		return nil
	case f.kind == frameRefuse && bytes.Equal(f.body, []byte{byte(refuseDuplicate)}):
		return errDuplicate
	case f.kind == frameRefuse && len(f.body) > 1 && f.body[0] == byte(refuseRemoved):
		c.handler(c.peer, f.body[1:])
		return errRemoved
	case f.kind == frameRefuse && len(f.body) > 1 && f.body[0] == byte(refuseWithdrawn):
		t.noteWithdrawn(c.peer, string(f.body[1:]))
		return errWithdrawn
	case f.kind == frameRefuse && len(f.body) > 1 && f.body[0] == byte(refuseCloned):
		return twinAt(f.body[1:])
	}
	return errBusy
}

func (t *Transport) newConn(secure secureConn, id, dialedBy crdt.MachineID) *conn {
	c := &conn{
		tls: secure, peer: id, dialedBy: dialedBy, timing: t.cfg.Timing,
		handler: t.cfg.Handler, pongs: t.pings.answer, hints: t.cfg.hint, sent: &t.sent, heard: new(atomic.Uint64),
		retired: make(chan struct{}), done: make(chan struct{}), paths: t.paths.handle, carrier: CarrierOf(secure),
		began: time.Now(),
	}
	if t.cfg.Filter != nil {
		c.dark = func() bool { return !t.cfg.Filter(id) }
	}
	if secure, ok := secure.(*tls.Conn); ok {
		c.instance = identity.PeerInstance(secure.ConnectionState())
	}
	c.in = bufio.NewReaderSize(liveReader{c}, batchBytes/2)
	return c
}

// register makes c the peer's connection, unless the existing one is kept. Both machines
// decide alike, in whatever order they see two connections. They keep one that is not carried, else the one
// dialed by the machine with the lower ID. If one machine dialed both, they keep the newer one.
func (t *Transport) register(c *conn) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[c.peer]
	if p == nil {
		p = t.addPeerLocked(c.peer)
	}
	c.heard, c.queue = &p.heard, p.queue
	if t.reason != "" { // this machine has withdrawn since it dialed
		return false
	}
	old := p.conn
	if old != nil && !prevails(c, old) {
		// If the old connection is left over from before a restart of the peer, this write
		// reveals it.
		_ = p.queue.push(frame{kind: frameIdle}, true)
		return false
	}
	delete(t.reasons, c.peer)
	leftover := time.Since(p.needed) < t.cfg.Timing.Linger/30 // frames of replication that the last connection missed
	if p.asked && !p.wanted && !p.needed.IsZero() && !leftover {
		p.returns = min(p.returns+1, maxReturns)
	}
	p.conn, p.asked, p.needed = c, false, time.Now()
	if old != nil {
		c.after = old.done
		old.retire()
	} else {
		t.news.set(c.peer, true)
	}
	p.poke()
	return true
}

func prevails(c, old *conn) bool {
	if c.carrier.IsZero() != old.carrier.IsZero() {
		return c.carrier.IsZero()
	}
	if c.dialedBy == old.dialedBy {
		return true
	}
	return bytes.Compare(c.dialedBy[:], old.dialedBy[:]) < 0
}

// serve runs a registered connection until it ends, and then unregisters it.
func (t *Transport) serve(ctx context.Context, c *conn) {
	t.cfg.Log.Debug("connected", "id", c.peer.String(), "dialed", c.dialedBy == t.self)
	t.paths.opened(c)
	err := c.run(ctx)
	defer t.paths.closed(c, err)

	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[c.peer]
	if p == nil || p.conn != c {
		return
	}
	t.cfg.Log.Debug("disconnected", "id", c.peer.String(), "err", err)
	p.conn = nil
	p.asked = p.queue.needsConn()
	t.news.set(c.peer, false)
	p.poke()
}
