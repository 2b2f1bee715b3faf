package gossip

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer/identity"
)

// Paths is the part of a [Transport] that knows how each machine is reached: directly, by a call back, or through a carrier.
type Paths struct {
	t         *Transport
	routes    routes
	calls     calls
	carriers  carriers
	passages  passages
	detours   detours
	newcomers newcomers
	seen      sightings
	tunnels   *listener
	retry     chan struct{} // capacity 1: try the direct ways now
	// table learns where dials have found machines. It is nil without a [Membership].
	table atomic.Pointer[table]
}

func newPaths(t *Transport) *Paths {
	return &Paths{
		t:         t,
		calls:     calls{t: t, waiting: map[callKey]chan net.Conn{}},
		carriers:  carriers{t: t, searches: map[uint64]*search{}, blamed: map[carriage]time.Time{}},
		passages:  newPassages(t),
		detours:   detours{t: t, arrivals: make(chan arrival, maxArrivals), of: map[crdt.MachineID]*udpPath{}},
		seen:      sightings{t: t, claims: map[*conn]claim{}, unattested: time.Now()},
		newcomers: newcomers{t: t, referred: map[crdt.MachineID]referral{}},
		tunnels:   newListener(t),
		retry:     make(chan struct{}, 1),
	}
}

// PathsOf returns the paths of a transport.
func PathsOf(t *Transport) *Paths { return t.paths }

// Link says how this machine reaches another. It is learned from dials, so it is zero for a machine that was never needed.
type Link struct {
	Machine crdt.MachineID
	// Addr is where the last direct dial found the machine. It is invalid if there was none, or the machine is Undialable.
	Addr netip.Addr
	// Undialable means that direct dials fail, and that another way has worked.
	Undialable bool
	// Carrier is the machine that carries the connection for frames, because neither side can dial the other. It is zero if none does.
	Carrier crdt.MachineID
	// Connected means that a connection for frames is open.
	Connected bool
	// NoUDP means that the machine can be dialed, but membership's packets don't arrive there. They use the connection instead.
	NoUDP bool
	// PacketsTo is the advertised address to which those packets were sent. It is invalid if the machine has moved since the last dial.
	PacketsTo netip.Addr
}

// Link returns how a machine is reached. It is cheap.
func (p *Paths) Link(id crdt.MachineID) Link {
	r := p.routes.to(id)
	link := Link{Machine: id, Undialable: r.undialable}
	if !r.undialable {
		link.Addr = r.host()
	}
	if c := p.t.connOf(id); c != nil {
		link.Connected, link.Carrier = true, c.carrier
		if !r.indirect && c.carrier.IsZero() {
			link.PacketsTo, link.NoUDP = p.detours.blocked(id)
		}
		if advertised, _ := netip.ParseAddrPort(r.advertised); advertised.Addr().Unmap() != link.PacketsTo {
			link.PacketsTo = netip.Addr{}
		}
	}
	return link
}

// DialTunnel opens a connection to another member for WireGuard's packets.
func (p *Paths) DialTunnel(ctx context.Context, id crdt.MachineID) (net.Conn, error) {
	return p.t.dialMember(ctx, id, identity.ALPNTunnel)
}

// TunnelListener returns the listener for the connections that other members open with [Paths.DialTunnel].
func (p *Paths) TunnelListener() net.Listener { return p.tunnels }

func (p *Paths) changed(id crdt.MachineID) {
	if p.t.cfg.OnLink != nil {
		p.t.cfg.OnLink(id)
	}
}

// dialed records that a direct dial has found a machine; see [route] for the addresses.
func (p *Paths) dialed(id crdt.MachineID, address, advertised string) {
	at, err := netip.ParseAddrPort(address)
	if table := p.table.Load(); table != nil && err == nil {
		table.foundAt(id, at)
	}

	c := p.t.connOf(id)
	carried := c != nil && !c.carrier.IsZero() // the retries must go on until that connection is replaced
	before := p.routes.update(id, func(r *route) {
		r.found(address, advertised)
		r.indirect = carried
	})
	if before.address != address || before.undialable {
		p.changed(id)
	}
}

// detoured records that a machine was reached by another way than the direct one.
func (p *Paths) detoured(id crdt.MachineID) {
	before := p.routes.update(id, func(r *route) { r.indirect, r.detoured = true, time.Now() })
	if !before.indirect {
		syncs.Signal(p.retry)
	}
}

// neighbours returns the connections for frames on which calls and carriers can be asked for.
func (p *Paths) neighbours() (list []*conn) {
	p.t.mu.Lock()
	defer p.t.mu.Unlock()

	for _, other := range p.t.peers {
		if other.conn != nil && other.conn.hasPaths.Load() {
			list = append(list, other.conn)
		}
	}
	return list
}

// isManager reports whether the peer of a connection has the rank manager.
func (p *Paths) isManager(c *conn) bool {
	secure, ok := c.tls.(*tls.Conn)
	if !ok {
		return false
	}
	key, err := identity.PeerKey(secure.ConnectionState())
	if err != nil {
		return false
	}
	m, admitted := p.t.cfg.Trust.Admitted(key)
	return admitted && !m.Member
}

// sourceOf returns the address of a connection's peer. A carrier hides it, so the result is then only the one from gossip.
func (p *Paths) sourceOf(c net.Conn) netip.Addr {
	id, _ := machineOf(c)
	if CarrierOf(c).IsZero() {
		return addrOf(c.RemoteAddr())
	}

	for _, address := range p.t.cfg.Lookup(id) {
		if at, err := netip.ParseAddrPort(address); err == nil {
			return at.Addr()
		}
	}
	return netip.IPv6Unspecified()
}

// handle receives the frames about paths.
func (p *Paths) handle(c *conn, f frame) {
	switch {
	case f.kind == framePacket:
		p.detours.deliver(c.peer, f.body)
	case !c.carrier.IsZero():
	case f.kind == frameCall:
		p.calls.serve(c, f.body)
	case f.kind == frameAsk:
		p.carriers.serve(c, f.body)
	case f.kind == frameOffer:
		p.carriers.offered(c.peer, f.body)
	case f.kind == frameArrived:
		p.detours.confirm(c.peer, f.body)
	case f.kind == frameSeen:
		p.seen.hear(c, f.body)
	}
}

// maxErrands bounds the calls and questions of one neighbour that are in progress. More are refused.
const maxErrands = 128

// errand starts work that a neighbour has asked for. The work calls done once, when it no longer needs to be counted.
func (p *Paths) errand(asker *conn, work func(ctx context.Context, done func())) (started bool) {
	p.t.mu.Lock()
	defer p.t.mu.Unlock()
	if p.t.spawn == nil || asker.errands.Load() >= maxErrands {
		return false
	}

	asker.errands.Add(1)
	ctx := p.t.ctx
	p.t.spawn(func() { work(ctx, func() { asker.errands.Add(-1) }) })
	return true
}

// opened is called for each connection for frames, before it runs.
func (p *Paths) opened(c *conn) {
	if c.surplus {
		return
	}
	if c.carrier.IsZero() {
		c.first = appendFrame(nil, frame{frameSeen, addrOf(c.tls.RemoteAddr()).AsSlice()})
	} else {
		p.detoured(c.peer) // both sides look for a direct way, since only one may have it
	}
	p.changed(c.peer)
}

// closed is called for each connection for frames, when it has ended.
func (p *Paths) closed(c *conn, reason error) {
	p.seen.forget(c)
	silent := errors.Is(reason, errSilence)

	// The other protocols would need longer to notice that their way is gone.
	switch {
	case c.carrier.IsZero() && silent:
		p.closeWhere(func(via, peer crdt.MachineID) bool { return via == c.peer && peer != c.peer })
	case silent:
		p.carriers.blame(c.carrier, c.peer)
		p.closeWhere(func(via, peer crdt.MachineID) bool { return via == c.carrier && peer == c.peer })
	case c.carrier.IsZero() || c.surplus:
	case p.t.connOf(c.peer) != nil:
		p.closeIdleCalls(c.peer) // a direct connection may have replaced it, and further calls should take that way too
	case time.Since(c.began) < 2*p.t.cfg.Timing.DeadAfter:
		p.carriers.blame(c.carrier, c.peer)
	}
	p.changed(c.peer)
}

// closeWhere closes the members' connections that match; see [rawConn] for via.
func (p *Paths) closeWhere(matches func(via, peer crdt.MachineID) bool) {
	indirect := map[*rawConn]ed25519.PublicKey{}
	p.t.mu.Lock()
	for raw, key := range p.t.open {
		if !raw.via.IsZero() {
			indirect[raw] = key
		}
	}
	p.t.mu.Unlock()

	for raw, key := range indirect {
		if matches(raw.via, identity.IDOf(key)) {
			raw.Close()
		}
	}
}

func (p *Paths) closeIdleCalls(id crdt.MachineID) {
	p.t.mu.Lock()
	clients, known := p.t.clients[id]
	p.t.mu.Unlock()

	if known {
		clients.calls.CloseIdleConnections()
		clients.bulk.CloseIdleConnections()
	}
}
