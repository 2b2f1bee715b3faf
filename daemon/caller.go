package daemon

import (
	"context"
	"crypto/ed25519"
	"sync"
	"sync/atomic"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/gossip"
	"starling.dev/starling/internal/wake"
)

const (
	// maxCalls bounds the newcomers that this machine calls at a time.
	maxCalls = 16
	// A newcomer is called every callEvery, and less often once nothing has answered for eagerFor.
	callEvery, callRarely = time.Second, 10 * time.Second
	eagerFor              = 5 * time.Minute
)

// caller calls the newcomers that can't dial this machine.
type caller struct {
	mesh   *mesh
	orders chan callOrder // has room for maxCalls
	open   atomic.Int32   // orders that wait or run
}

// callOrder asks for calls of an address, until a token is spent.
type callOrder struct {
	address string
	token   ed25519.PublicKey
}

func newCaller(g *mesh) *caller { return &caller{mesh: g, orders: make(chan callOrder, maxCalls)} }

// add implements [server.Config.Call].
func (c *caller) add(address string, token ed25519.PublicKey) error {
	if c.open.Add(1) > maxCalls {
		c.open.Add(-1)
		return api.Errorf(api.Invalid, "this machine is calling %d new machines already; let them join, or invite on another machine", maxCalls)
	}
	c.orders <- callOrder{address, token}
	return nil
}

// run makes the calls until ctx ends.
func (c *caller) run(ctx context.Context) error {
	var tasks sync.WaitGroup
	defer tasks.Wait()

	for {
		select {
		case order := <-c.orders:
			tasks.Go(func() { c.keepCalling(ctx, order) })
		case <-ctx.Done():
			return nil
		}
	}
}

func (c *caller) keepCalling(ctx context.Context, order callOrder) {
	defer c.open.Add(-1)

	g, began := c.mesh, time.Now()
	for g.unspent(ctx, order.token, nil) {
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
