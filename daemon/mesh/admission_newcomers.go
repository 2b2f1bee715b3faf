package mesh

import (
	"context"
	"crypto/ed25519"
	"log/slog"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/peer/identity"
)

// Newcomers helps new machines that can't dial their sponsor: it passes them on, or calls them.
type Newcomers struct {
	Core  *peer.Driver
	Paths *gossip.Paths
	// Admitted reports whether a machine is a member of the cluster now.
	Admitted func(crdt.MachineID) bool
	// Introduce tells the membership about a machine that has joined.
	Introduce func(gossip.Known)
	Log       *slog.Logger
}

// Refer lets a newcomer through to its sponsor, unless its token is spent. Old tokens lie around in scripts and histories.
func (n *Newcomers) Refer(ctx context.Context, r identity.Redemption, sponsor crdt.MachineID) {
	var unspent bool
	err := n.Core.Query(ctx, func(c *peer.Core) { unspent = identity.Unspent(c.AuthLog(), r.Request.TokenKey, r.PeerKey, time.Now()) })
	if err == nil && unspent {
		n.Paths.Refer(r, sponsor)
	}
}

type tokenState int

const (
	tokenUnspent tokenState = iota
	tokenExpired
	tokenUsed
)

// stateOf asks the authorisation log about a token.
func (n *Newcomers) stateOf(ctx context.Context, token ed25519.PublicKey) tokenState {
	var state tokenState
	if err := n.Core.Query(ctx, func(c *peer.Core) { state = stateOfToken(c.AuthLog(), token, time.Now()) }); err != nil {
		return tokenExpired
	}
	return state
}

func stateOfToken(log *identity.Log, token ed25519.PublicKey, now time.Time) tokenState {
	switch {
	case identity.Unspent(log, token, nil, now):
		return tokenUnspent
	case identity.Unspent(log, token, nil, time.Time{}):
		return tokenExpired
	}
	return tokenUsed
}

// callOnce calls an address, and reports whether the machine there was admitted.
func (n *Newcomers) callOnce(ctx context.Context, address string) bool {
	row, err := n.Paths.CallNewcomer(ctx, address)
	if err != nil || !n.Admitted(row.ID) {
		n.Log.Debug("call a new machine", "at", address, "error", err)
		return false
	}
	n.Introduce(row)
	return true
}
