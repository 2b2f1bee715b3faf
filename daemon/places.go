package daemon

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/gossip"
	"starling.dev/starling/internal/machine/checks"
	"starling.dev/starling/internal/wake"
)

// inviteAddresses returns the addresses for a token. If other places can't dial this machine, they include machines that pass
// newcomers on. These come early, since a token holds few addresses.
func (g *mesh) inviteAddresses(ctx context.Context) ([]string, error) {
	list, err := g.joinAddresses(ctx)
	if err != nil {
		return nil, err
	}

	var fronts []string
	for _, m := range gossip.Fronts(g.membership) {
		fronts = append(fronts, netip.AddrPortFrom(m.Public(), m.StreamPort).String())
	}
	return slices.Insert(list, min(len(list), 2), fronts...), nil
}

// elsewhere implements [server.Config.Elsewhere].
func (g *mesh) elsewhere(id crdt.MachineID) bool {
	return slices.ContainsFunc(g.membership.Members(), func(m gossip.Member) bool {
		return m.ID == id && gossip.Elsewhere(g.membership, m)
	})
}

// checkLinks reports the machines that this one does not reach in the usual way.
func (g *mesh) checkLinks(context.Context) ([]*apiv1.Finding, error) {
	trust, paths := g.verifier.Snapshot(), gossip.PathsOf(g.transport)
	nameOf := func(id crdt.MachineID) string {
		m, _ := trust.ByID(id) // gossip can forge names
		return m.Name
	}

	links := checks.Links{Self: nameOf(g.home.id()), GossipPort: g.cfg.GossipPort, StreamPort: g.cfg.StreamPort}
	for _, id := range g.transport.Connected() {
		switch link := paths.Link(id); {
		case !link.Carrier.IsZero():
			links.Carried = append(links.Carried, checks.Carried{To: nameOf(id), By: nameOf(link.Carrier)})
		case link.Undialable:
			links.Undialable = append(links.Undialable, nameOf(id))
		case link.NoUDP:
			links.NoUDP = append(links.NoUDP, nameOf(id))
		}
	}
	return links.Check(), nil
}

const (
	// maxCalls bounds the newcomers that this machine calls at a time.
	maxCalls = 16
	// A newcomer is called every callEvery, and less often once nothing has answered for eagerFor.
	callEvery, callRarely = time.Second, 10 * time.Second
	eagerFor              = 5 * time.Minute
)

// caller calls the newcomers that can't dial this machine.
type caller struct {
	mesh  *mesh
	added chan struct{} // capacity 1: calls has a new entry

	mu    sync.Mutex
	calls map[string]*newcomerCall // by address
}

// newcomerCall is the state of calling one address. It is guarded by caller.mu.
type newcomerCall struct {
	since, until time.Time
	running      bool
}

func newCaller(g *mesh) *caller {
	return &caller{mesh: g, added: make(chan struct{}, 1), calls: map[string]*newcomerCall{}}
}

// add implements [server.Config.Call].
func (c *caller) add(address string, until time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	call := c.calls[address]
	if call == nil && len(c.calls) >= maxCalls {
		return api.Errorf(api.Invalid, "this machine is calling %d new machines already; let them join, or invite on another machine", maxCalls)
	}
	if call == nil {
		call = &newcomerCall{}
		c.calls[address] = call
	}

	call.since = time.Now()
	if until.After(call.until) {
		call.until = until
	}
	wake.Signal(c.added)
	return nil
}

// run makes the calls until ctx ends.
func (c *caller) run(ctx context.Context) error {
	var tasks sync.WaitGroup
	defer tasks.Wait()

	for wake.On(ctx, c.added) {
		c.mu.Lock()
		for address, call := range c.calls {
			if !call.running {
				call.running = true
				tasks.Go(func() { c.keepCalling(ctx, address) })
			}
		}
		c.mu.Unlock()
	}
	return nil
}

// keepCalling calls an address until a machine there has joined, or its invitation has expired.
func (c *caller) keepCalling(ctx context.Context, address string) {
	g := c.mesh
	for {
		row, err := gossip.PathsOf(g.transport).CallNewcomer(ctx, address)
		joined := err == nil && g.admitted(row.ID)
		if joined {
			gossip.Introduce(g.membership, row)
		} else {
			g.cfg.Logger.Debug("call a new machine", "at", address, "error", err)
		}

		pause, again := c.next(address, joined)
		if !again || !wake.After(ctx, pause) {
			return
		}
	}
}

// next returns the pause before the next call of an address, or forgets the address.
func (c *caller) next(address string, joined bool) (pause time.Duration, again bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	call := c.calls[address]
	switch {
	case joined || time.Now().After(call.until):
		delete(c.calls, address)
		return 0, false
	case time.Since(call.since) > eagerFor:
		return callRarely, true
	}
	return callEvery, true
}
