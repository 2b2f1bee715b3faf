package gossip

import (
	"context"
	"errors"
	"fmt"
	"time"

	"starling.dev/starling/crdt"
)

// A network that drops large packets without a word lets TCP connect, and stalls each TLS handshake. The machine would just look
// silent, so such dials are named.

// StallRemedy says what to do if TCP connects but the handshake times out.
const StallRemedy = "if that peer is not frozen or overloaded, large packets get lost on the way: " +
	"turn on MSS clamping on the router, or lower the MTU of the machines behind it"

// stallMemory is how long a stalled handshake is reported. A missing machine is dialed more often than that.
const stallMemory = time.Minute

// noteStall records and explains the error of a direct handshake, if that has waited for a fair part of a dial's time.
func (p *Paths) noteStall(id crdt.MachineID, began time.Time, err error) error {
	if !errors.Is(err, context.DeadlineExceeded) || time.Since(began) < p.t.cfg.Timing.Dial/2 {
		return err
	}

	p.routes.update(id, func(r *route) { r.stalled = time.Now() })
	return fmt.Errorf("TCP connects, but the handshake times out (%w); %s", err, StallRemedy)
}

// Stalled returns the machines that are not connected, and with which a handshake has recently timed out although TCP connected.
func (p *Paths) Stalled() (ids []crdt.MachineID) {
	for _, id := range p.routes.where(func(r route) bool { return !r.stalled.IsZero() && time.Since(r.stalled) < stallMemory }) {
		if p.t.connOf(id) == nil {
			ids = append(ids, id)
		}
	}
	return ids
}
