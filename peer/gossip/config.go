package gossip

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"log/slog"
	"net/netip"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/claims"
	"starling.dev/starling/peer/identity"
)

// DefaultStreamPort is the TCP port of streams.
const DefaultStreamPort = claims.StreamPort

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
	// OnSeen receives the address at which other machines see this one through a NAT, when it changes; see [SeenAt]. Optional;
	// must not block.
	OnSeen func(Sighting)
	// OnLink receives a machine whose [Link] may have changed. Optional; called like OnDoubt.
	OnLink func(crdt.MachineID)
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
