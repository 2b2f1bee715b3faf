package daemon

import (
	"context"
	"net/netip"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/follower"
	"starling.dev/starling/gossip"
	"starling.dev/starling/gossip/join"
	"starling.dev/starling/identity"
	"starling.dev/starling/internal/auth/login"
	"starling.dev/starling/internal/base/wake"
	"starling.dev/starling/netstack/clat"
	"starling.dev/starling/netstack/wireguard"
	"starling.dev/starling/oci/imagestore"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
	"starling.dev/starling/server"
)

// mesh connects this machine with the other members, and tells the core about them.
type mesh struct {
	cfg      Config
	home     *home
	cluster  netip.Prefix
	verifier *peer.Verifier
	core     *peer.Driver
	follower *follower.Follower
	tunnels  *wireguard.Device
	// refused logs that a user was turned away.
	refused func(from string, err error)

	// Set by build.
	book       *addressBook
	door       *login.Door
	transport  *gossip.Transport
	membership *gossip.Membership
	newcomers  *newcomers
}

func (d *Daemon) buildGossip(name string) error {
	d.mesh = mesh{
		cfg: d.cfg, home: d.home, cluster: d.facts.cluster, verifier: d.verifier, core: d.core, follower: d.follower, tunnels: d.tunnels,
	}
	d.mesh.refused = func(from string, err error) { server.NoteRefusal(d.api, from, err) }
	return d.mesh.build(name)
}

func (g *mesh) build(name string) (err error) {
	log := g.cfg.Logger.With("part", "gossip")
	door := admission{core: g.core, key: g.home.key, log: g.cfg.Logger}
	table := peerTableOf(g.home)
	g.newcomers = newNewcomers(g)
	sponsor := join.Sponsor{
		Hello: func() (identity.Hello, error) { return g.core.Hello(g.home.public()) }, Redeem: door.redeem, Log: log,
		Peers: func(local netip.Addr) []identity.Peer { return g.membership.Peers(local) },
		Where: func(id crdt.MachineID) []string { return g.membership.StreamAddrs(id) },
		Refer: g.newcomers.refer,
	}
	g.book = &addressBook{}
	g.door = login.NewDoor(login.DoorConfig{Self: g.home.id(), Trust: g.verifier.Snapshot, Proof: g.proof, Now: time.Now, Refused: g.refused})
	g.transport, err = gossip.NewTransport(gossip.TransportConfig{
		Key: g.home.key, Trust: g.verifier, Bind: netip.AddrPortFrom(g.cfg.Bind, g.cfg.StreamPort),
		Lookup:    g.lookUp,
		Handler:   func(from crdt.MachineID, frame []byte) { g.core.Receive(context.Background(), from, frame) },
		OnPeer:    g.connection,
		OnDoubt:   func(id crdt.MachineID) { g.membership.Doubt(id) },
		OnLoss:    func(id crdt.MachineID) { follower.Suspect(g.follower, id) },
		OnLink:    tunnelPaths{g}.changed,
		OnReached: func(local, remote netip.Addr) { g.membership.Reached(local, remote) },
		OnSeen:    func(s gossip.Sighting) { gossip.SeenAt(g.membership, s) },
		Join:      sponsor.Serve, User: g.door.Serve, Relay: g.relay, Removed: g.expelled, RemovalProof: g.removalProof, Log: log,
	})
	if err != nil {
		return err
	}

	timing := gossip.LAN()
	timing.Gossip = 500 * time.Millisecond           // each round wakes the process, even without news
	timing.Reach = gossip.DefaultStreamTiming().Dial // for a way through a carrier; a dead machine fails sooner
	g.membership, err = gossip.NewMembership(gossip.MembershipConfig{
		Cluster:   g.home.log.Cluster().String(),
		Self:      gossip.Self{ID: g.home.id(), Name: name, StreamPort: g.cfg.StreamPort},
		Bind:      netip.AddrPortFrom(g.cfg.Bind, g.cfg.GossipPort),
		Advertise: g.cfg.Advertise, Known: table.knownPeers(), Admitted: g.admitted,
		Removals: func() uint64 { return g.verifier.Snapshot().Removals() },
		Streams:  g.transport, OnMember: g.member, OnPeers: table.savePeers, Timing: timing, Log: log,
		Paths:         gossip.PathsOf(g.transport),
		Manager:       func(id crdt.MachineID) bool { return g.verifier.Snapshot().IsManager(id) },
		OnDistance:    func() { g.follower.Nudge() },
		OnUnreachable: func(id crdt.MachineID) { gossip.SpreadDoubt(g.transport, id) },
		Filter:        func(crdt.MachineID) bool { return g.transport.Present() },
	})
	return err
}

func (g *mesh) post(e peer.Event) { g.core.Post(context.Background(), e) }

// admitted reports whether a machine is a member of the cluster now.
func (g *mesh) admitted(id crdt.MachineID) bool {
	m, known := g.verifier.Snapshot().ByID(id)
	return known && !m.Removed
}

// isMember reports whether this machine has the rank member.
func (g *mesh) isMember() bool {
	m, _ := g.verifier.Snapshot().ByID(g.home.id())
	return m.Member
}

// connection tells the core and the membership that a connection was made or lost.
func (g *mesh) connection(id crdt.MachineID, up bool) {
	g.post(peer.Connection{Machine: id, Up: up})
	g.membership.Connected(id, up)
}

// removalProof returns the message that proves to a machine that it was removed. It returns nil if there is no proof.
func (g *mesh) removalProof(ctx context.Context, id crdt.MachineID) []byte {
	var records [][]byte
	err := g.core.Query(ctx, func(c *peer.Core) { records = c.AuthLog().RemovalProof(id) })
	if err != nil {
		g.cfg.Logger.Debug("could not notify a removed machine", "id", id, "error", err)
		return nil
	}
	if len(records) == 0 {
		return nil
	}
	return wire.Encode(wire.AuthRecords{Records: records})
}

// expelled reports whether another machine removed this one. A machine that was removed by another may not know.
func (g *mesh) expelled(id crdt.MachineID) bool {
	m, _ := g.verifier.Snapshot().ByID(id)
	return expelled(m)
}

func expelled(m identity.Machine) bool { return m.Removed && m.Remover != m.ID }

// followTrust closes connections to machines that are no longer admitted. It fails once another machine has
// removed this one, or this computer has turned out to be a clone. A peer that left voluntarily keeps running until a person
// stops it, so that it can tell the others.
func (g *mesh) followTrust(ctx context.Context) error {
	var last *identity.Snapshot
	for {
		turned := g.core.Turned()
		if now := g.verifier.Snapshot(); now != last {
			last = now
			if m, _ := now.ByID(g.home.id()); expelled(m) {
				return removedError(m)
			}
			g.transport.Recheck()
			g.membership.Recheck()
			g.eraseRootKey()
		}
		select {
		case <-turned:
		case <-g.transport.Yielded():
			return g.yield(g.transport.YieldedTo())
		case <-ctx.Done():
			return nil
		}
	}
}

// member tells the core whether a machine is alive, and chooses the connections again.
func (g *mesh) member(m gossip.Member) {
	if m.ID == g.home.id() {
		return
	}
	g.post(peer.Membership{Machine: m.ID, Alive: m.Alive})
	g.choosePeers()
}

// viewTurn is how long a peer of a large cluster keeps its choice of connections.
const viewTurn = 5 * time.Minute

func (g *mesh) choosePeers() {
	number := uint64(time.Now().Unix()) / uint64(viewTurn.Seconds())
	wanted := gossip.View(g.home.id(), g.membership.Members(), turn.MaxLinks, number)
	for _, front := range g.fronts() {
		wanted = append(wanted, front.ID)
	}
	g.transport.SetPeers(wanted)
	g.follower.Nudge()
}

// rotateView chooses new connections at the beginning of each turn, when the other machines do.
func (g *mesh) rotateView(ctx context.Context) error {
	for wake.After(ctx, time.Until(time.Now().Truncate(viewTurn).Add(viewTurn))) {
		g.choosePeers()
	}
	return nil
}

// imageMembers returns the machines to ask for images.
func (g *mesh) imageMembers(ctx context.Context) []imagestore.Member {
	var list []imagestore.Member
	err := g.core.Query(ctx, func(c *peer.Core) {
		for _, m := range c.Members() {
			if m.ID != c.Self().ID && (m.Alive || m.Connected) {
				list = append(list, imagestore.Member{
					Host: m.Name, Client: gossip.PathsOf(g.transport).BulkClient(m.ID), Untrusted: !c.Trust().IsManager(m.ID),
					Far: gossip.IsFar(g.membership, m.ID), Near: gossip.IsNear(g.membership, m.ID),
				})
			}
		}
	})
	if err != nil {
		return nil
	}
	return list
}

// lost tells the neighbours about a member that has stopped answering. In a small cluster, they all watch it themselves.
func (g *mesh) lost(id crdt.MachineID) {
	if len(g.membership.Members()) > turn.MaxLinks {
		gossip.SpreadLoss(g.transport, id)
	}
}

// joinAddresses returns where newcomers can reach this machine, as "host:port", best first. It waits until
// gossip knows the addresses.
func (g *mesh) joinAddresses(ctx context.Context) ([]string, error) {
	if !wake.On(ctx, g.membership.Ready()) {
		return nil, ctx.Err()
	}
	addrs, err := g.membership.JoinAddrs()
	if err != nil {
		return nil, err
	}
	var list []string
	for i, a := range addrs {
		// A newcomer has no route into the cluster's prefix, and the NAT64's own address is the same on every machine.
		if !g.cluster.Contains(a) && (i == 0 || !clat.IsOwn(a)) {
			list = append(list, netip.AddrPortFrom(a, g.cfg.StreamPort).String())
		}
	}
	return list, nil
}
