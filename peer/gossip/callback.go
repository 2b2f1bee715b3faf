package gossip

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"net"
	"sync"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
)

// A machine that can't be dialed has itself dialed the connection for frames. Over that, it is asked to call. It dials again and
// names the nonce, and then the two swap roles: the machine that asked begins the usual handshake.

// calls matches the answers to frameCall with the dials that wait for them.
type calls struct {
	t *Transport

	mu      sync.Mutex
	waiting map[callKey]chan net.Conn // each has capacity 1, and gets one socket at most
}

type callKey struct {
	machine crdt.MachineID
	nonce   uint64
}

// request asks the peer of a connection to call, and returns the socket on which it awaits a handshake.
func (c *calls) request(ctx context.Context, frames *conn) (net.Conn, error) {
	key, answer := callKey{frames.peer, rand.Uint64()}, make(chan net.Conn, 1)
	c.mu.Lock()
	c.waiting[key] = answer
	c.mu.Unlock()
	defer c.forget(key, answer)

	if err := frames.queue.push(frame{frameCall, binary.BigEndian.AppendUint64(nil, key.nonce)}, true); err != nil {
		return nil, err
	}

	for {
		select {
		case socket := <-answer:
			return socket, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-frames.done:
			if frames = c.t.connOf(key.machine); frames == nil { // a successor would have taken over the queue
				return nil, errors.New("the connection with it has ended")
			}
		}
	}
}

// forget ends the wait for a call, and closes a socket that has come too late.
func (c *calls) forget(key callKey, answer chan net.Conn) {
	c.mu.Lock()
	delete(c.waiting, key)
	c.mu.Unlock()

	select {
	case late := <-answer:
		late.Close()
	default:
	}
}

// answered passes a socket to the dial that waits for it, or closes it.
func (c *calls) answered(from crdt.MachineID, nonce uint64, socket net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()

	key := callKey{from, nonce}
	answer, ok := c.waiting[key]
	if !ok {
		socket.Close()
		return
	}
	delete(c.waiting, key)
	answer <- socket
}

// dialBack dials a machine that has asked for it. It returns the socket, on which that machine begins a handshake. It dials only
// where it has found the machine before, since a member could otherwise make it dial any address without pause.
func (c *calls) dialBack(ctx context.Context, to crdt.MachineID, nonce uint64) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, c.t.cfg.Timing.Dial)
	defer cancel()

	d := &dial{t: c.t, id: to, proto: identity.ALPNPassage}
	if err := d.allowed(); err != nil {
		return nil, err
	}
	address := c.t.paths.routes.to(to).address
	if address == "" {
		return nil, ErrUnknownMachine
	}

	secure, err := d.at(ctx, address)
	if err != nil {
		return nil, err
	}
	return requestPassage(ctx, secure, passageRequest{kind: passageAnswer, nonce: nonce})
}

// serve answers a frameCall.
func (c *calls) serve(asker *conn, body []byte) {
	if len(body) != 8 {
		return
	}
	c.t.paths.errand(asker, func(ctx context.Context, done func()) {
		socket, err := c.dialBack(ctx, asker.peer, binary.BigEndian.Uint64(body))
		done()
		if err != nil {
			c.t.cfg.Log.Debug("call back", "id", asker.peer.String(), "err", err)
			return
		}
		c.t.greet(ctx, c.t.newGuest(socket, asker.peer))
	})
}
