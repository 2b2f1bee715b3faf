package gossip

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/netutil"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer/identity"
)

// Transport is the task that keeps connections to other members.
type Transport struct {
	cfg     TransportConfig
	self    crdt.MachineID
	tls     secrets
	api     *listener
	gossip  *listener
	lobby   *netutil.Lobby // limits the guests
	sent    atomic.Uint64  // bytes of frames
	traffic traffic
	pings   pings
	ready   chan struct{} // closed once connections are accepted
	news    *news
	clones  *clones
	relay   *relay
	paths   *Paths

	mu       sync.Mutex
	listener net.Listener
	peers    map[crdt.MachineID]*peer
	open     map[*rawConn]ed25519.PublicKey // all members' connections, API included
	spawn    func(func())                   // starts a goroutine that Run waits for; nil while not running
	ctx      context.Context                // Run's context, for the goroutines that spawn starts
	clients  map[crdt.MachineID]apiClients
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
		lobby:   netutil.NewLobby(maxGuests),
		ready:   make(chan struct{}),
		news:    newNews(),
		clones:  newClones(),
		peers:   map[crdt.MachineID]*peer{},
		open:    map[*rawConn]ed25519.PublicKey{},
		clients: map[crdt.MachineID]apiClients{},
		reasons: map[crdt.MachineID]string{},
	}
	t.refuseGossipWhenWithdrawn(tls.server)
	t.pings.waiting = map[uint64]chan struct{}{}
	t.relay = &relay{t: t, splicer: splicer{places: netutil.NewLobby(maxRelayed), idle: relayIdle}}
	t.paths = newPaths(t)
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
	defer t.paths.tunnels.Close()
	tasks.Go(func() { t.paths.retryDirect(ctx) })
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
	syncs.Signal(t.paths.retry) // a machine may have a new address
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
	t.paths.closeWhere(func(via, _ crdt.MachineID) bool { return !t.paths.passages.admits(via) })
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
