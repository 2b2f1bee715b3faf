package gossip

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/identity"
	"starling.dev/starling/internal/lobby"
)

// DefaultStreamPort is the TCP port of streams.
const DefaultStreamPort = 7947

// TransportConfig configures a [Transport].
type TransportConfig struct {
	// Key is the machine's key. Required.
	Key ed25519.PrivateKey
	// Trust decides at every handshake whether a key is admitted. Required; called
	// concurrently, must not block.
	Trust identity.Trust
	// Bind is the address to listen on. The zero value means all addresses, port 7947. Port
	// 0 selects a free port.
	Bind netip.AddrPort
	// Lookup returns the addresses (host:port) of a machine's streams, best first.
	// Required; called concurrently.
	Lookup func(crdt.MachineID) []string
	// Handler receives each frame and owns it. While it blocks, nothing more is read from
	// that peer, so the sender's queue fills and not this machine's memory. Calls for
	// different peers are concurrent; calls for one peer are in order, one at a time.
	// Required.
	Handler func(from crdt.MachineID, frame []byte)
	// OnPeer is called when a peer connects or disconnects. One goroutine makes all calls
	// and reports only the latest state. Optional.
	OnPeer func(id crdt.MachineID, connected bool)
	// OnDoubt receives a member that this machine has failed to dial, or that a neighbour can't reach. Optional; called
	// concurrently, must not block.
	OnDoubt func(crdt.MachineID)
	// OnLoss receives the members of a neighbour's [SpreadLoss]. Optional; called like OnDoubt.
	OnLoss func(crdt.MachineID)
	// OnReached receives the local address at which another machine reached this one; see
	// [Membership.Reached]. Optional.
	OnReached func(local, remote netip.Addr)
	// Join handles a newcomer whose key has not been checked yet; see package join. The
	// connection is closed when it returns. Optional: without it newcomers are refused.
	Join func(context.Context, *tls.Conn)
	// User serves a person whose key has not been checked yet, until the connection or the context ends. It calls known
	// to lift the limits for strangers. Optional: without it people are refused.
	User func(ctx context.Context, conn *tls.Conn, known func())
	// Relay reports whether people's connections are passed on unread, and to which machines, the best first. If none of these
	// answers, User gets the connection. Optional; called concurrently, must not block.
	Relay func() (to []crdt.MachineID, on bool)
	// Removed reports whether another machine was removed. RemovalProof returns the frame that
	// proves it, for a machine that was away at the time. That machine receives it like any
	// other frame from the member that it dialed. Optional, both or neither; called
	// concurrently, Removed must not block.
	Removed      func(crdt.MachineID) bool
	RemovalProof func(context.Context, crdt.MachineID) []byte
	// Timing is optional; the zero value means [DefaultStreamTiming].
	Timing StreamTiming
	Log    *slog.Logger // required
	// Filter reports whether anything may go to a machine. For tests. Optional.
	Filter func(to crdt.MachineID) bool
}

// StreamTiming holds the intervals and timeouts of a [Transport].
type StreamTiming struct {
	KeepAlive    time.Duration // between two frames on an idle connection
	DeadAfter    time.Duration // a connection that is silent for this long is dead
	WriteTimeout time.Duration // a peer that takes nothing for this long is stuck
	Coalesce     time.Duration // how long a busy writer gathers frames
	Dial         time.Duration // timeout of one dial and handshake
	RedialMin    time.Duration // first backoff before dialing again
	RedialMax    time.Duration // longest backoff
	Idle         time.Duration // an unneeded connection is closed after this long without data
	// Linger closes an unneeded connection even if it carries data; 0 means never. Replication uses every connection that
	// exists, so without it a large cluster ends up with a connection between any two machines. A connection stays while
	// it carries pings, and lingers twice as long each time that it has to be opened again.
	Linger time.Duration
}

// DefaultStreamTiming returns the timing for a LAN, or a WAN with a latency of some 100 ms.
func DefaultStreamTiming() StreamTiming {
	return StreamTiming{
		KeepAlive: 2 * time.Second, DeadAfter: 5 * time.Second, WriteTimeout: 30 * time.Second,
		Coalesce: 2 * time.Millisecond, Dial: 5 * time.Second,
		RedialMin: 100 * time.Millisecond, RedialMax: 10 * time.Second, Idle: 2 * time.Minute, Linger: 30 * time.Second,
	}
}

func (c *TransportConfig) validate() error {
	switch {
	case len(c.Key) != ed25519.PrivateKeySize:
		return errors.New("configure the transport: the machine's key is required")
	case c.Trust == nil || c.Lookup == nil || c.Handler == nil || c.Log == nil:
		return errors.New("configure the transport: Trust, Lookup, Handler and Log are required")
	case (c.Removed == nil) != (c.RemovalProof == nil):
		return errors.New("configure the transport: Removed and RemovalProof are given together")
	}
	return nil
}

// Transport is the task that keeps connections to other members.
type Transport struct {
	cfg     TransportConfig
	self    crdt.MachineID
	tls     secrets
	api     *listener
	gossip  *listener
	lobby   *lobby.Lobby  // limits the guests
	sent    atomic.Uint64 // bytes of frames
	traffic traffic
	pings   pings
	ready   chan struct{} // closed once connections are accepted
	news    *news
	clones  *clones
	relay   *relay
	last    sync.Map // the last working address of each machine, a string by crdt.MachineID

	mu       sync.Mutex
	listener net.Listener
	peers    map[crdt.MachineID]*peer
	open     map[*rawConn]ed25519.PublicKey // all members' connections, API included
	spawn    func(func())                   // starts a goroutine that Run waits for; nil while not running
	ctx      context.Context                // Run's context, for the goroutines that spawn starts
	clients  map[crdt.MachineID]*http.Client
	reason   string                    // why this machine has withdrawn; empty if it has not
	reasons  map[crdt.MachineID]string // the same for other machines, as they told it
}

// NewTransport returns a transport, or an error if cfg is invalid. Run starts it.
func NewTransport(cfg TransportConfig) (*Transport, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	if cfg.Timing == (StreamTiming{}) {
		cfg.Timing = DefaultStreamTiming()
	}
	cfg.Bind = bindOrDefault(cfg.Bind, DefaultStreamPort)
	tls, err := newSecrets(cfg)
	if err != nil {
		return nil, err
	}
	t := &Transport{
		cfg:     cfg,
		self:    identity.IDOf(cfg.Key.Public().(ed25519.PublicKey)),
		tls:     tls,
		lobby:   lobby.New(maxGuests),
		ready:   make(chan struct{}),
		news:    newNews(),
		clones:  newClones(),
		peers:   map[crdt.MachineID]*peer{},
		open:    map[*rawConn]ed25519.PublicKey{},
		clients: map[crdt.MachineID]*http.Client{},
		reasons: map[crdt.MachineID]string{},
	}
	t.refuseGossipWhenWithdrawn(tls.server)
	t.pings.waiting = map[uint64]chan struct{}{}
	t.relay = &relay{t: t, places: lobby.New(maxRelayed), idle: relayIdle}
	t.api, t.gossip = newListener(t), newListener(t)
	return t, nil
}

// String returns the name of the task.
func (t *Transport) String() string { return "streams" }

// Ready is closed once connections are accepted.
func (t *Transport) Ready() <-chan struct{} { return t.ready }

// Listen opens the listening socket, so that its port is known before Run. Optional: Run
// also does it.
func (t *Transport) Listen() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.listener != nil {
		return nil
	}
	l, err := net.Listen("tcp", t.cfg.Bind.String())
	if err != nil {
		return fmt.Errorf("listen for streams on %s: %w; is another peer running on this machine?", t.cfg.Bind, err)
	}
	t.listener = l
	return nil
}

// Port returns the TCP port of the listening socket, or 0 before Listen.
func (t *Transport) Port() uint16 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.listener == nil {
		return 0
	}
	return uint16(t.listener.Addr().(*net.TCPAddr).Port)
}

// Run accepts and keeps connections until ctx ends. Call it once.
func (t *Transport) Run(ctx context.Context) error {
	if err := t.Listen(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var tasks sync.WaitGroup
	defer tasks.Wait()
	defer t.api.Close()
	defer t.gossip.Close()
	tasks.Go(func() { t.news.tell(ctx, t.cfg.OnPeer) })
	t.startKeepers(ctx, &tasks)
	stop := context.AfterFunc(ctx, func() { t.listener.Close() })
	defer stop()
	close(t.ready)
	err := t.accept(ctx, &tasks)
	cancel()
	t.closeAll()
	if err != nil {
		return fmt.Errorf("accept streams: %w", err)
	}
	return nil
}

// startKeepers starts the keepers of the existing peers. Peers added later start their own.
func (t *Transport) startKeepers(ctx context.Context, tasks *sync.WaitGroup) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ctx, t.spawn = ctx, func(f func()) { tasks.Go(f) }
	for _, p := range t.peers {
		t.spawn(func() { t.keep(ctx, p) })
	}
}

func (t *Transport) closeAll() {
	t.mu.Lock()
	t.spawn = nil
	open := slices.Collect(maps.Keys(t.open))
	t.mu.Unlock()
	for _, c := range open {
		c.Close()
	}
}

// SetPeers sets the machines to which the transport keeps a connection open. It connects to
// other machines only to send something. Call SetPeers whenever membership changes, even
// with the same list: it ends the backoff before the next dial.
func (t *Transport) SetPeers(ids []crdt.MachineID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, p := range t.peers {
		if p.wanted {
			p.needed = time.Now()
		}
		p.wanted = slices.Contains(ids, id)
		p.hurry()
	}
	for _, id := range ids {
		if id != t.self && t.peers[id] == nil {
			t.addPeerLocked(id).wanted = true
		}
	}
}

// Wanted reports whether the last call of SetPeers named a machine.
func (t *Transport) Wanted(id crdt.MachineID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[id]
	return p != nil && p.wanted
}

// Send queues a bulk frame for a machine, and connects to it if needed. The caller must not
// change the frame afterwards. Delivery is not guaranteed; see the package comment.
func (t *Transport) Send(to crdt.MachineID, body []byte) error {
	p, err := t.peerFor(to)
	if err != nil {
		return err
	}
	err = p.queue.push(frame{frameData, body}, false)
	if err != nil {
		return fmt.Errorf("send %d bytes to %s: %w", len(body), to, err)
	}
	return nil
}

// peerFor returns the peer for a machine, and adds it if the machine has an address.
func (t *Transport) peerFor(id crdt.MachineID) (*peer, error) {
	t.mu.Lock()
	p := t.peers[id]
	t.mu.Unlock()
	if p == nil {
		// Lookup is the caller's code, so the lock is not held here.
		if id == t.self || len(t.cfg.Lookup(id)) == 0 {
			return nil, fmt.Errorf("send to %s: %w", id, ErrUnknownMachine)
		}
		t.mu.Lock()
		if p = t.peers[id]; p == nil {
			p = t.addPeerLocked(id)
		}
		t.mu.Unlock()
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if p.conn == nil {
		p.asked = true
		p.poke()
	}
	return p, nil
}

// Connected returns the connected machines, sorted.
func (t *Transport) Connected() []crdt.MachineID {
	t.mu.Lock()
	defer t.mu.Unlock()
	var ids []crdt.MachineID
	for id, p := range t.peers {
		if p.conn != nil {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, crdt.MachineID.Compare)
	return ids
}

// Recheck asks Trust again about every connected machine, and disconnects those that are no
// longer admitted. It dials the others without further backoff. Call it when the
// authorisation log changes.
func (t *Transport) Recheck() {
	t.mu.Lock()
	open := maps.Clone(t.open)
	t.mu.Unlock()
	for _, p := range t.allPeers() {
		p.hurry() // a stranger may be a member now
	}
	for c, key := range open {
		if _, ok := t.cfg.Trust.Admitted(key); !ok {
			t.cfg.Log.Info("disconnect a machine that is not admitted", "id", identity.IDOf(key).String())
			c.Close()
		}
	}
}

func (t *Transport) allPeers() []*peer {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Values(t.peers))
}

// Stats holds totals since the start.
type Stats struct {
	BytesOut  uint64 // of frames, before encryption
	BytesSent uint64 // of all connections, above TCP
	Dropped   uint64 // frames dropped from the queues of current peers
}

// Stats returns the totals since the start.
func (t *Transport) Stats() Stats {
	s := Stats{
		BytesOut:  t.sent.Load(),
		BytesSent: t.traffic.out.Load(),
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.peers {
		s.Dropped += p.queue.drops()
	}
	return s
}
