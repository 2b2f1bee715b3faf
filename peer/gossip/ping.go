package gossip

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"sync"
	"time"

	"starling.dev/starling/crdt"
)

// pings matches pongs with the calls of Ping that wait for them.
type pings struct {
	mu      sync.Mutex
	last    uint64
	waiting map[uint64]chan struct{}
}

func (p *pings) open() (nonce uint64, answered chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last++
	answered = make(chan struct{})
	p.waiting[p.last] = answered
	return p.last, answered
}

func (p *pings) drop(nonce uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.waiting, nonce)
}

func (p *pings) answer(nonce uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if answered, ok := p.waiting[nonce]; ok {
		close(answered)
		delete(p.waiting, nonce)
	}
}

func pingFrame(nonce uint64) frame {
	return frame{framePing, binary.BigEndian.AppendUint64(nil, nonce)}
}

// Ping returns the round-trip time to a machine over its connection. It includes the queues
// and the peer's handler, so it shows whether the connection works, not how far away the
// machine is.
func (t *Transport) Ping(ctx context.Context, id crdt.MachineID) (time.Duration, error) {
	p, err := t.peerFor(id)
	if err != nil {
		return 0, err
	}
	nonce, answered := t.pings.open()
	defer t.pings.drop(nonce)
	start := time.Now()
	if err := p.queue.push(pingFrame(nonce), true); err != nil {
		return 0, fmt.Errorf("ping %s: %w", id, err)
	}
	select {
	case <-answered:
		return time.Since(start), nil
	case <-ctx.Done():
		return 0, fmt.Errorf("ping %s: %w", id, ctx.Err())
	}
}

// Probe sends one packet to a member's peer. It returns an error if there is no answer
// within Timing.ProbeTimeout.
func (m *Membership) Probe(_ context.Context, id crdt.MachineID) error {
	m.mu.Lock()
	list := m.list
	m.mu.Unlock()
	if list == nil {
		return fmt.Errorf("probe %s: membership has not started", id)
	}
	if _, err := list.Ping(id.String(), net.UDPAddrFromAddrPort(standIn(id))); err != nil {
		return fmt.Errorf("probe %s: %w", id, err)
	}
	return nil
}

// Heard returns the number of frames of any kind that have arrived from a machine. It begins again when the machine has
// been unneeded for a while.
func (t *Transport) Heard(id crdt.MachineID) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.peers[id]; p != nil {
		return p.heard.Load()
	}
	return 0
}
