package gossip

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
	"golang.org/x/sync/errgroup"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/claims"
	"starling.dev/starling/peer/identity"
)

// DefaultGossipPort is the UDP port of membership.
const DefaultGossipPort = claims.GossipPort

// Streams connects members over mutual TLS. [Transport] implements it.
type Streams interface {
	// DialGossip opens a connection for a state exchange.
	DialGossip(ctx context.Context, id crdt.MachineID) (net.Conn, error)
	// GossipListener returns the listener for such connections.
	GossipListener() net.Listener
	// Reach returns nil if the machine is connected or accepts a connection.
	Reach(ctx context.Context, id crdt.MachineID) error
}

// MembershipConfig configures a [Membership].
type MembershipConfig struct {
	// Cluster is the label that keeps clusters apart: packets with another label are
	// dropped unread. Required, at most 64 bytes; use the cluster's short ID.
	Cluster string
	Self    Self // required
	// Bind is the address to listen on. The zero value means all addresses, port 7946. Port
	// 0 selects a free port.
	Bind netip.AddrPort
	// Advertise is the address that other machines use. Optional: the default is the source
	// address towards the machine through which this one joins.
	Advertise netip.Addr
	// Overlay is the prefix of the cluster's own addresses, which are never advertised. Optional.
	Overlay netip.Prefix
	// Known is the peer table of the last run or of the join. Optional.
	Known []Known
	// Admitted reports whether a machine belongs to the cluster now. Gossip about other
	// machines is ignored. Required; it must not block.
	Admitted func(crdt.MachineID) bool
	// Removals returns the number of known removals of machines, which never decreases.
	// Required; it must not block.
	Removals func() uint64
	Streams  Streams // required
	// Paths takes packets where UDP does not arrive; see [PathsOf]. Optional.
	Paths *Paths
	// OnMember receives the latest state of each member that changed, so quick changes may
	// be merged into one call. OnPeers receives the rows to save. One goroutine calls both,
	// one call at a time. While a call blocks, later changes wait but gossip continues.
	// Optional.
	OnMember func(Member)
	OnPeers  func([]Known)
	// OnUnreachable receives a member that can't be reached although gossip may report it as alive. Optional; called
	// concurrently, must not block.
	OnUnreachable func(crdt.MachineID)
	// Manager reports whether a machine has the rank manager. Only their coordinates move this machine's. Optional: without
	// it, all do. It must not block.
	Manager func(crdt.MachineID) bool
	// OnDistance is called when a probe changes the result of [IsFar] or [IsNear]. Optional; must not block.
	OnDistance func()
	// Timing is optional; the zero value means [LAN].
	Timing Timing
	Log    *slog.Logger // required
	// Filter reports whether packets may go to a machine. Optional.
	Filter func(to crdt.MachineID) bool

	host addresses // tests only
}

// Timing holds the intervals and timeouts of membership.
type Timing struct {
	Probe          time.Duration // between two probes by this machine
	ProbeTimeout   time.Duration // timeout of a direct answer
	Reach          time.Duration // timeout of an attempt to reach a member that seems silent
	SuspicionMult  int           // suspicion lasts this x log10(n) probes
	Gossip         time.Duration // between two rounds of gossip
	PushPull       time.Duration // between two exchanges of the whole state
	Stream         time.Duration // timeout of one exchange of the whole state
	RejoinMin      time.Duration // first backoff between attempts to join
	RejoinMax      time.Duration // longest backoff
	AddressRecheck time.Duration // between two checks of this machine's address
	Broadcast      time.Duration // timeout of announcing this machine's new address
	Rekey          time.Duration // longest wait before the gossip key is changed
}

// LAN returns the timing for machines that are some milliseconds apart. A small cluster
// finds a dead machine within about seven seconds.
func LAN() Timing {
	return Timing{
		Probe: time.Second, ProbeTimeout: 500 * time.Millisecond, Reach: connectTimeout, SuspicionMult: 4,
		Gossip: 200 * time.Millisecond, PushPull: 30 * time.Second, Stream: 10 * time.Second,
		RejoinMin: 500 * time.Millisecond, RejoinMax: 5 * time.Second,
		AddressRecheck: 10 * time.Second, Broadcast: 2 * time.Second, Rekey: 10 * time.Second,
	}
}

func (c *MembershipConfig) validate() error {
	switch {
	case c.Cluster == "" || len(c.Cluster) > 64:
		return errors.New("configure membership: the cluster's label must have 1 to 64 bytes")
	case c.Self.ID.IsZero():
		return errors.New("configure membership: the machine's ID is required")
	case c.Self.Name == "" || len(c.Self.Name) > maxNameBytes:
		return fmt.Errorf("configure membership: the machine's name must have 1 to %d bytes", maxNameBytes)
	case c.Self.StreamPort == 0:
		return errors.New("configure membership: the port of streams is required")
	case c.Admitted == nil || c.Removals == nil || c.Streams == nil || c.Log == nil:
		return errors.New("configure membership: Admitted, Removals, Streams and Log are required")
	}
	return nil
}

// Membership is the task that tracks which machines are alive. It carries no data.
type Membership struct {
	cfg     MembershipConfig
	table   *table
	keys    *keys
	addr    *advertised
	trips   *roundTrips
	readdr  chan struct{} // capacity 1: check this machine's address again
	again   chan struct{} // capacity 1: look for newcomers
	removal chan struct{} // capacity 1: a machine may have been removed
	ready   chan struct{} // closed once the socket is open
	// reaching holds one element for each attempt to reach a member.
	reaching chan struct{}
	traffic  traffic
	losses   losses

	mu      sync.Mutex
	port    uint16                 // the bound port; set before ready is closed
	list    *memberlist.Memberlist // set before ready is closed
	where   netip.AddrPort
	outside Sighting    // where others see this machine through a NAT
	also    PublicAddrs // announced beside where
}

// NewMembership returns a membership, or an error if cfg is invalid. Run starts it.
func NewMembership(cfg MembershipConfig) (*Membership, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	if cfg.Timing == (Timing{}) {
		cfg.Timing = LAN()
	}
	cfg.Bind = bindOrDefault(cfg.Bind, DefaultGossipPort)
	if cfg.host == nil {
		cfg.host = hostAddresses{overlay: cfg.Overlay}
	}
	keys, err := newKeys(cfg.Removals)
	if err != nil {
		return nil, fmt.Errorf("configure membership: make a gossip key: %w", err)
	}
	trips, err := newRoundTrips(cfg.Self.ID, cfg.Timing.Probe, time.Now)
	if err != nil {
		return nil, fmt.Errorf("configure membership: %w", err)
	}
	trips.follow(cfg)
	table := newTable(cfg.Self.ID, cfg.Known, time.Now)
	if cfg.Paths != nil {
		cfg.Paths.table.Store(table)
	}
	return &Membership{
		cfg:     cfg,
		trips:   trips,
		table:   table,
		keys:    keys,
		addr:    newAdvertised(cfg.Advertise, cfg.Bind.Addr(), cfg.host),
		readdr:  make(chan struct{}, 1),
		again:   make(chan struct{}, 1),
		removal: make(chan struct{}, 1),
		ready:   make(chan struct{}),

		reaching: make(chan struct{}, maxReaching),
	}, nil
}

// String returns the name of the task.
func (m *Membership) String() string { return "membership" }

// Ready is closed once the socket is open.
func (m *Membership) Ready() <-chan struct{} { return m.ready }

// Members returns all other machines that gossip has reported since the start, sorted by
// ID.
func (m *Membership) Members() []Member { return m.table.list() }

// StreamAddrs returns the last known addresses of a machine's streams, or nil: the advertised
// one first, and then the others in its row. Use it as [TransportConfig].Lookup.
func (m *Membership) StreamAddrs(id crdt.MachineID) []string {
	k, ok := m.table.where(id)
	if !ok || k.StreamPort == 0 {
		return nil
	}

	var addrs []string
	add := func(at netip.AddrPort) {
		if at.IsValid() && !slices.Contains(addrs, at.String()) {
			addrs = append(addrs, at.String())
		}
	}
	add(k.streams())
	add(k.Found)
	for _, host := range []netip.Addr{k.Seen, k.Also.V4, k.Also.V6} {
		add(netip.AddrPortFrom(host, k.StreamPort))
	}
	return addrs
}

// Addr returns the advertised address and gossip port. It is invalid before Ready.
func (m *Membership) Addr() netip.AddrPort {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.where
}

// JoinAddrs returns the addresses at which a newcomer may reach this machine, the best
// first; see [MembershipConfig].Advertise. Call it after Ready.
func (m *Membership) JoinAddrs() ([]netip.Addr, error) {
	list, err := m.addr.candidates()

	m.mu.Lock()
	defer m.mu.Unlock()
	if err == nil && m.outside.Dialable && !slices.Contains(list, m.outside.Addr) {
		list = slices.Insert(list, 1, m.outside.Addr)
	}
	return list, err
}

// maxReplyPeers limits the members listed for a newcomer. They lead to the others.
const maxReplyPeers = 64

// Peers lists members by stream address, for a newcomer. The first is this machine, at the
// address where it was reached. Then come live members, then silent ones.
func (m *Membership) Peers(local netip.Addr) []identity.Peer {
	if !local.IsValid() {
		local = m.Addr().Addr()
	}
	peers := []identity.Peer{{Machine: m.cfg.Self.ID, Address: netip.AddrPortFrom(local, m.cfg.Self.StreamPort).String()}}
	for _, alive := range []bool{true, false} {
		for _, other := range m.Members() {
			if other.Alive == alive && len(peers) < maxReplyPeers {
				peers = append(peers, identity.Peer{Machine: other.ID, Address: netip.AddrPortFrom(other.Addr.Addr(), other.StreamPort).String()})
			}
		}
	}
	return peers
}

// Run opens the socket, joins the cluster and stays a member until ctx ends. It then stops
// without a goodbye, so that other machines see silence, as after a crash. Call it once.
func (m *Membership) Run(ctx context.Context) error {
	if _, err := m.addr.choose(m.targets()); err != nil {
		return err
	}
	w, err := m.listen()
	if err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { w.receive(); return nil })
	g.Go(func() error { w.receiveFrames(); return nil })
	g.Go(func() error { w.accept(); return nil })
	list, err := memberlist.Create(m.listConfig(w))
	if err != nil {
		return errors.Join(fmt.Errorf("start membership on port %d: %w", m.port, err), w.Shutdown(), g.Wait())
	}
	m.mu.Lock()
	m.list = list
	m.mu.Unlock()
	close(m.ready)
	g.Go(func() error { return m.notify(ctx) })
	g.Go(func() error { return m.rejoin(ctx) })
	g.Go(func() error { return m.verify(ctx) })
	g.Go(func() error { return m.rekey(ctx) })
	g.Go(func() error { return m.followAddress(ctx) })
	g.Go(func() error {
		<-ctx.Done()
		return list.Shutdown()
	})
	return g.Wait()
}

func (m *Membership) listen() (*wire, error) {
	socket, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(m.cfg.Bind))
	if err != nil {
		return nil, fmt.Errorf("listen for gossip on %s: %w; is another peer running on this machine?", m.cfg.Bind, err)
	}
	_ = socket.SetReadBuffer(1 << 20) // for bursts; the kernel may grant less
	also := m.addr.also(m.table)

	m.mu.Lock()
	defer m.mu.Unlock()
	m.port = uint16(socket.LocalAddr().(*net.UDPAddr).Port)
	m.where, m.also = netip.AddrPortFrom(m.addr.current(), m.port), also
	return newWire(socket, m), nil
}

func (m *Membership) listConfig(w *wire) *memberlist.Config {
	t := m.cfg.Timing
	c := memberlist.DefaultLANConfig()
	c.Name, c.RequireNodeNames = m.cfg.Self.ID.String(), true
	c.Transport = w
	c.Label = m.cfg.Cluster
	c.Keyring = m.keys.ring
	c.ProbeInterval, c.ProbeTimeout = t.Probe, t.ProbeTimeout
	c.SuspicionMult = t.SuspicionMult
	// By default, memberlist waits longer if a suspicion is unconfirmed or its probes fail, in case this machine is slow. A
	// machine that is cut off would then need half a minute to notice. A wrong suspicion is harmless here: see verify.
	c.SuspicionMaxTimeoutMult, c.AwarenessMaxMultiplier = 1, 2
	c.GossipInterval, c.PushPullInterval, c.TCPTimeout = t.Gossip, t.PushPull, t.Stream
	// memberlist sends each piece of news at most 8 times in a cluster of up to 99 machines. So one round is enough, and rounds can be rare.
	c.GossipNodes = 8
	// Messages are small; compressing each costs more time and memory than it saves.
	c.EnableCompression = false
	c.Logger = slog.NewLogLogger(m.cfg.Log.Handler(), slog.LevelDebug)
	d := delegate{m}
	c.Delegate, c.Events, c.Alive = d, d, d
	c.Ping = m.trips
	return c
}
