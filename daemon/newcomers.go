package daemon

import (
	"context"
	"crypto/ed25519"
	"sync"
	"sync/atomic"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/gossip"
	"starling.dev/starling/identity"
	"starling.dev/starling/internal/wake"
	"starling.dev/starling/peer"
)

const (
	// maxCalls bounds the newcomers that this machine calls at a time.
	maxCalls = 16
	// A newcomer is called every callEvery, and less often once nothing has answered for eagerFor.
	callEvery, callRarely = time.Second, 10 * time.Second
	eagerFor              = 5 * time.Minute
)

// newcomers helps new machines that can't dial their sponsor: it passes them on, or calls them.
type newcomers struct {
	mesh   *mesh
	orders chan callOrder // has room for maxCalls
	open   atomic.Int32   // orders that wait or run
}

// callOrder asks for calls of an address, until a token is spent.
type callOrder struct {
	address string
	token   ed25519.PublicKey
}

func newNewcomers(g *mesh) *newcomers {
	return &newcomers{mesh: g, orders: make(chan callOrder, maxCalls)}
}

// refer lets a newcomer through to its sponsor, unless its token is spent. Old tokens lie around in scripts and histories.
func (n *newcomers) refer(ctx context.Context, r identity.Redemption, sponsor crdt.MachineID) {
	if n.unspent(ctx, r.Request.TokenKey, r.PeerKey) {
		gossip.PathsOf(n.mesh.transport).Refer(r, sponsor)
	}
}

// unspent asks the authorisation log about a token; see [identity.Unspent].
func (n *newcomers) unspent(ctx context.Context, token, by ed25519.PublicKey) bool {
	var unspent bool
	err := n.mesh.core.Query(ctx, func(c *peer.Core) { unspent = identity.Unspent(c.AuthLog(), token, by, time.Now()) })
	return err == nil && unspent
}

// call implements [server.Config.Call].
func (n *newcomers) call(address string, token ed25519.PublicKey) error {
	if n.open.Add(1) > maxCalls {
		n.open.Add(-1)
		return api.Errorf(api.Invalid, "this machine is calling %d new machines already; let them join, or invite on another machine", maxCalls)
	}
	n.orders <- callOrder{address, token}
	return nil
}

// run makes the calls until ctx ends.
func (n *newcomers) run(ctx context.Context) error {
	var tasks sync.WaitGroup
	defer tasks.Wait()

	for {
		select {
		case order := <-n.orders:
			tasks.Go(func() { n.keepCalling(ctx, order) })
		case <-ctx.Done():
			return nil
		}
	}
}

func (n *newcomers) keepCalling(ctx context.Context, order callOrder) {
	defer n.open.Add(-1)

	g, began := n.mesh, time.Now()
	for n.unspent(ctx, order.token, nil) {
		row, err := gossip.PathsOf(g.transport).CallNewcomer(ctx, order.address)
		if err == nil && g.admitted(row.ID) {
			gossip.Introduce(g.membership, row)
			return
		}
		g.cfg.Logger.Debug("call a new machine", "at", order.address, "error", err)

		pause := callEvery
		if time.Since(began) > eagerFor {
			pause = callRarely
		}
		if !wake.After(ctx, pause) {
			return
		}
	}
}
