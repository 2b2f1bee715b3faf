package mesh

import (
	"context"
	"crypto/ed25519"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/syncs"
)

const (
	// maxCalls bounds the addresses that this machine calls at a time.
	maxCalls = 16
	// A newcomer is called every callEvery, and less often once its latest token is older than eagerFor.
	callEvery, callRarely = time.Second, 10 * time.Second
	eagerFor              = 5 * time.Minute
)

// Calls keeps calling the addresses at which newcomers are expected.
type Calls struct {
	stateOf  func(context.Context, ed25519.PublicKey) tokenState
	callOnce func(ctx context.Context, address string) (admitted bool)
	added    chan struct{} // capacity 1: an order may wait for its start

	mu     sync.Mutex
	orders map[string]*callOrder // by address
}

// NewCalls returns a task that calls no address yet.
func NewCalls(n *Newcomers) *Calls {
	return &Calls{stateOf: n.stateOf, callOnce: n.callOnce, added: make(chan struct{}, 1), orders: map[string]*callOrder{}}
}

// callOrder asks for calls of one address. The mutex of [Calls] guards it.
type callOrder struct {
	tokens  []ed25519.PublicKey // the oldest first; only the order's task removes any
	renewed time.Time           // when the latest was added
	started bool
}

// Check implements [server.Config.CanCall].
func (n *Calls) Check(address string) error {
	n.mu.Lock()
	defer n.mu.Unlock()

	if n.orders[address] == nil && len(n.orders) >= maxCalls {
		return api.Errorf(api.Invalid, "this machine is calling %d new machines already; let them join, or invite on another machine", maxCalls)
	}
	return nil
}

// Add implements [server.Config.Call]. It refuses nothing, since the token exists already. So invitations at the same moment may
// exceed maxCalls.
func (n *Calls) Add(address string, token ed25519.PublicKey) error {
	n.mu.Lock()
	defer n.mu.Unlock()

	order := n.orders[address]
	if order == nil {
		order = &callOrder{}
		n.orders[address] = order
		syncs.Signal(n.added)
	}
	order.tokens, order.renewed = append(order.tokens, token), time.Now()
	return nil
}

// Run makes the calls until ctx ends.
func (n *Calls) Run(ctx context.Context) error {
	var tasks sync.WaitGroup
	defer tasks.Wait()

	for syncs.Await(ctx, n.added) {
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
func (n *Calls) keepCalling(ctx context.Context, address string) {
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
			syncs.After(ctx, callRarely)
		default:
			syncs.After(ctx, callEvery)
		}
	}
}

// countEnded returns how many of the oldest tokens need no more calls. A used one also ends those before it: the machine has joined.
func (n *Calls) countEnded(ctx context.Context, tokens []ed25519.PublicKey) (ended int) {
	for i, token := range tokens {
		if state := n.stateOf(ctx, token); state == tokenUsed || (state == tokenExpired && i == ended) {
			ended = i + 1
		}
	}
	return ended
}

// drop removes the oldest tokens of an order, and returns the others. If there are none, the order has ended.
func (n *Calls) drop(address string, count int) (left []ed25519.PublicKey, renewed time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()

	order := n.orders[address]
	order.tokens = order.tokens[count:]
	if len(order.tokens) == 0 {
		delete(n.orders, address)
	}
	return order.tokens, order.renewed
}
