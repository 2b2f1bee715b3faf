package daemon

import (
	"context"
	"crypto/ed25519"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/gossip"
	"starling.dev/starling/identity"
	"starling.dev/starling/internal/base/wake"
	"starling.dev/starling/peer"
)

// newcomers helps new machines that can't dial their sponsor: it passes them on, or calls them.
type newcomers struct {
	mesh  *mesh
	calls *newcomerCalls
}

func newNewcomers(g *mesh) *newcomers {
	n := &newcomers{mesh: g}
	n.calls = &newcomerCalls{stateOf: n.stateOf, callOnce: n.callOnce, added: make(chan struct{}, 1), orders: map[string]*callOrder{}}
	return n
}

// refer lets a newcomer through to its sponsor, unless its token is spent. Old tokens lie around in scripts and histories.
func (n *newcomers) refer(ctx context.Context, r identity.Redemption, sponsor crdt.MachineID) {
	var unspent bool
	err := n.mesh.core.Query(ctx, func(c *peer.Core) { unspent = identity.Unspent(c.AuthLog(), r.Request.TokenKey, r.PeerKey, time.Now()) })
	if err == nil && unspent {
		gossip.PathsOf(n.mesh.transport).Refer(r, sponsor)
	}
}

// stateOf asks the authorisation log about a token.
func (n *newcomers) stateOf(ctx context.Context, token ed25519.PublicKey) tokenState {
	var state tokenState
	if err := n.mesh.core.Query(ctx, func(c *peer.Core) { state = stateOfToken(c.AuthLog(), token, time.Now()) }); err != nil {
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
func (n *newcomers) callOnce(ctx context.Context, address string) bool {
	g := n.mesh
	row, err := gossip.PathsOf(g.transport).CallNewcomer(ctx, address)
	if err != nil || !g.admitted(row.ID) {
		g.cfg.Logger.Debug("call a new machine", "at", address, "error", err)
		return false
	}
	gossip.Introduce(g.membership, row)
	return true
}

const (
	// maxCalls bounds the addresses that this machine calls at a time.
	maxCalls = 16
	// A newcomer is called every callEvery, and less often once its latest token is older than eagerFor.
	callEvery, callRarely = time.Second, 10 * time.Second
	eagerFor              = 5 * time.Minute
)

type tokenState int

const (
	tokenUnspent tokenState = iota
	tokenExpired
	tokenUsed
)

// newcomerCalls keeps calling the addresses at which newcomers are expected.
type newcomerCalls struct {
	stateOf  func(context.Context, ed25519.PublicKey) tokenState
	callOnce func(ctx context.Context, address string) (admitted bool)
	added    chan struct{} // capacity 1: an order may wait for its start

	mu     sync.Mutex
	orders map[string]*callOrder // by address
}

// callOrder asks for calls of one address. The mutex of [newcomerCalls] guards it.
type callOrder struct {
	tokens  []ed25519.PublicKey // the oldest first; only the order's task removes any
	renewed time.Time           // when the latest was added
	started bool
}

// check implements [server.Config.CanCall].
func (n *newcomerCalls) check(address string) error {
	n.mu.Lock()
	defer n.mu.Unlock()

	if n.orders[address] == nil && len(n.orders) >= maxCalls {
		return api.Errorf(api.Invalid, "this machine is calling %d new machines already; let them join, or invite on another machine", maxCalls)
	}
	return nil
}

// add implements [server.Config.Call]. It refuses nothing, since the token exists already. So invitations at the same moment may
// exceed maxCalls.
func (n *newcomerCalls) add(address string, token ed25519.PublicKey) error {
	n.mu.Lock()
	defer n.mu.Unlock()

	order := n.orders[address]
	if order == nil {
		order = &callOrder{}
		n.orders[address] = order
		wake.Signal(n.added)
	}
	order.tokens, order.renewed = append(order.tokens, token), time.Now()
	return nil
}

// run makes the calls until ctx ends.
func (n *newcomerCalls) run(ctx context.Context) error {
	var tasks sync.WaitGroup
	defer tasks.Wait()

	for wake.On(ctx, n.added) {
		n.mu.Lock()
		for address, order := range n.orders {
			if !order.started {
				order.started = true
				tasks.Go(func() { n.keepCalling(ctx, address) })
			}
		}
		n.mu.Unlock()
	}
	return nil
}

// keepCalling calls an address until its order has no token left.
func (n *newcomerCalls) keepCalling(ctx context.Context, address string) {
	for ended := 0; ctx.Err() == nil; {
		tokens, renewed := n.drop(address, ended)
		if len(tokens) == 0 {
			return
		}
		if ended = n.countEnded(ctx, tokens); ended > 0 {
			continue
		}

		switch {
		case n.callOnce(ctx, address):
			ended = len(tokens)
		case time.Since(renewed) > eagerFor:
			wake.After(ctx, callRarely)
		default:
			wake.After(ctx, callEvery)
		}
	}
}

// countEnded returns how many of the oldest tokens need no more calls. A used one also ends those before it: the machine has joined.
func (n *newcomerCalls) countEnded(ctx context.Context, tokens []ed25519.PublicKey) (ended int) {
	for i, token := range tokens {
		if state := n.stateOf(ctx, token); state == tokenUsed || (state == tokenExpired && i == ended) {
			ended = i + 1
		}
	}
	return ended
}

// drop removes the oldest tokens of an order, and returns the others. If there are none, the order has ended.
func (n *newcomerCalls) drop(address string, count int) (left []ed25519.PublicKey, renewed time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()

	order := n.orders[address]
	order.tokens = order.tokens[count:]
	if len(order.tokens) == 0 {
		delete(n.orders, address)
	}
	return order.tokens, order.renewed
}
