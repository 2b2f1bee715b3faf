package forward

import (
	"net/netip"
	"slices"
)

// CloseIdle closes the idle connections to the backends at some addresses.
func (c *Client) CloseIdle(addresses []netip.Addr) {
	c.pools.mu.Lock()
	defer c.pools.mu.Unlock()

	for b, p := range c.pools.of {
		if slices.Contains(addresses, b.Address.Addr()) {
			p.closeIdle()
			p.http2.closeIdle()
		}
	}
}

func (p *pool) closeIdle() {
	p.mu.Lock()
	defer p.mu.Unlock()

	for _, c := range p.idle {
		c.close()
	}
	p.idle = nil
}

func (ts *transports) closeIdle() {
	ts.mu.Lock()
	defer ts.mu.Unlock()

	if ts.current != nil {
		go ts.current.CloseIdleConnections()
	}
}
