package mesh

import (
	"context"
	"log/slog"
	"net/netip"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/home"
	"starling.dev/starling/feature/auth/login"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/peer/gossip/join"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/turn"
)

// Config configures a [Mesh]. All fields but Advertise are required.
type Config struct {
	Home     *home.Home
	Name     string // of this machine
	Cluster  netip.Prefix
	Verifier *peer.Verifier
	Core     *peer.Driver
	Logger   *slog.Logger

	// See daemon.Config.
	Bind, Advertise        netip.Addr
	GossipPort, StreamPort uint16

	// OnChange is called when the chosen connections, or the distance of a machine, may have changed.
	OnChange func()
	// OnLoss is called when a neighbour reports that a machine has stopped answering.
	OnLoss func(crdt.MachineID)
	// OnLink is called when a machine has connected, or its link has changed.
	OnLink func(crdt.MachineID)
	// OnClone marks this computer as a clone of another, and returns the error with which its peer stops.
	OnClone func(other netip.Addr) error
	// Refused logs that a user was turned away.
	Refused func(from string, err error)
}

// Mesh connects this machine with the other members, and tells the core about them.
type Mesh struct {
	Transport  *gossip.Transport
	Membership *gossip.Membership
	Door       *login.Door // at which users connect
	TokenUses  *login.TokenUses
	Calls      *Calls

	cfg  Config
	book addressBook
	// fellSilent has capacity 1: a member has fallen silent since the last round of knocks.
	fellSilent chan struct{}
	// lost has the members that have stopped answering probes. Its capacity is the number of watched ones.
	lost chan crdt.MachineID
}

// Build completes a zero Mesh. The parts that a mesh needs also need it, so they may get its methods earlier, but not call them.
func (g *Mesh) Build(cfg Config) (err error) {
	g.cfg, g.fellSilent, g.lost = cfg, make(chan struct{}, 1), make(chan crdt.MachineID, turn.MaxLinks)
	log := g.cfg.Logger.With("part", "gossip")
	redeemer := Redeemer{Core: g.cfg.Core, Key: g.cfg.Home.Key, Log: g.cfg.Logger}
	table := g.cfg.Home.Peers()
	newcomers := &Newcomers{
		Core: g.cfg.Core, Admitted: g.admitted, Log: g.cfg.Logger,
		Introduce: func(row gossip.Known) { gossip.Introduce(g.Membership, row) },
	}
	g.Calls = NewCalls(newcomers)

	sponsor := join.Sponsor{
		Hello: func() (identity.Hello, error) { return g.cfg.Core.Hello(g.cfg.Home.Public()) }, Redeem: redeemer.Redeem, Log: log,
		Peers: func(local netip.Addr) []identity.Peer { return g.Membership.Peers(local) },
		Where: func(id crdt.MachineID) []string { return g.Membership.StreamAddrs(id) },
		Refer: newcomers.Refer,
	}
	g.TokenUses = login.OpenTokenUses(g.cfg.Home.TokenUsesFile(), g.cfg.Logger)
	g.Door = login.NewDoor(login.DoorConfig{
		Self: g.cfg.Home.ID(), Trust: g.cfg.Verifier.Snapshot, Proof: g.proof, Now: time.Now, Refused: g.cfg.Refused, Uses: g.TokenUses,
	})
	g.Transport, err = gossip.NewTransport(gossip.TransportConfig{
		Key: g.cfg.Home.Key, Trust: g.cfg.Verifier, Bind: netip.AddrPortFrom(g.cfg.Bind, g.cfg.StreamPort),
		Lookup:    g.lookUp,
		Handler:   func(from crdt.MachineID, frame []byte) { g.cfg.Core.Receive(context.Background(), from, frame) },
		OnPeer:    g.connection,
		OnDoubt:   func(id crdt.MachineID) { g.Membership.Doubt(id) },
		OnLoss:    g.cfg.OnLoss,
		OnLink:    g.cfg.OnLink,
		OnReached: func(local, remote netip.Addr) { g.Membership.Reached(local, remote) },
		OnSeen:    func(s gossip.Sighting) { gossip.SeenAt(g.Membership, s) },
		Join:      sponsor.Serve, User: g.Door.Serve, Relay: g.relay, Removed: g.expelled, RemovalProof: g.removalProof, Log: log,
	})
	if err != nil {
		return err
	}
	newcomers.Paths = g.Paths()

	timing := gossip.LAN()
	timing.Gossip = 500 * time.Millisecond           // each round wakes the process, even without news
	timing.Reach = gossip.DefaultStreamTiming().Dial // for a way through a carrier; a dead machine fails sooner
	g.Membership, err = gossip.NewMembership(gossip.MembershipConfig{
		Cluster:   g.cfg.Home.Log.Cluster().String(),
		Self:      gossip.Self{ID: g.cfg.Home.ID(), Name: g.cfg.Name, StreamPort: g.cfg.StreamPort},
		Bind:      netip.AddrPortFrom(g.cfg.Bind, g.cfg.GossipPort),
		Advertise: g.cfg.Advertise, Overlay: g.cfg.Cluster, Known: table.Known(), Admitted: g.admitted,
		Removals: func() uint64 { return g.cfg.Verifier.Snapshot().Removals() },
		Streams:  g.Transport, OnMember: g.member, OnPeers: table.Save, Timing: timing, Log: log,
		Paths:         g.Paths(),
		Manager:       func(id crdt.MachineID) bool { return g.cfg.Verifier.Snapshot().IsManager(id) },
		OnDistance:    g.cfg.OnChange,
		OnUnreachable: func(id crdt.MachineID) { gossip.SpreadDoubt(g.Transport, id) },
		Filter:        func(crdt.MachineID) bool { return g.Transport.Present() },
	})
	return err
}

// Paths returns the transport's ways to other machines.
func (g *Mesh) Paths() *gossip.Paths { return gossip.PathsOf(g.Transport) }

// Send sends a frame of the core to another machine.
func (g *Mesh) Send(to crdt.MachineID, frame []byte) error { return g.Transport.Send(to, frame) }
