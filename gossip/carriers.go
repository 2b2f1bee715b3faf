package gossip

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"maps"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/identity"
)

// A machine that needs a carrier asks all its neighbours. Each one that is connected with the target pings it, and then offers
// itself. So the first offer comes over the fastest way that works, and the search for a dead machine costs no handshakes.
// A carrier sees only TLS records. It can drop them, so one that has failed is chosen last for a while.

const (
	// offerWithin bounds the wait for offers. With its head start, the search ends about when a direct dial times out.
	offerWithin = connectTimeout - headStart
	// blameFor is how long a carrier that has failed is chosen last.
	blameFor = 10 * time.Minute
)

var errNoCarrier = errors.New("no other machine can carry the connection")

// carriers finds machines that can carry a connection, and answers their questions.
type carriers struct {
	t *Transport

	mu       sync.Mutex
	searches map[uint64]*search           // by nonce
	blamed   map[crdt.MachineID]time.Time // when each last failed
}

// search is one question to the neighbours.
type search struct {
	asked   map[crdt.MachineID]bool // those that have not answered yet; guarded by carriers.mu
	answers chan offer              // has room for all of them
}

type offer struct {
	from crdt.MachineID
	yes  bool
}

// find returns a machine that has just heard from the target.
func (c *carriers) find(ctx context.Context, target crdt.MachineID) (crdt.MachineID, error) {
	if ctx.Err() != nil {
		return crdt.MachineID{}, errNoCarrier
	}
	ctx, cancel := context.WithTimeout(ctx, offerWithin)
	defer cancel()

	nonce := rand.Uint64()
	answers, pending := c.ask(nonce, target)
	defer c.endSearch(nonce)

	var best crdt.MachineID // of the blamed ones
	for ; pending > 0 && ctx.Err() == nil; pending-- {
		var o offer
		select {
		case o = <-answers:
		case <-ctx.Done():
		}
		if !o.yes {
			continue
		}

		failed := c.lastFailure(o.from)
		if failed.IsZero() {
			return o.from, nil
		}
		if best.IsZero() || failed.Before(c.lastFailure(best)) {
			best = o.from
		}
	}

	if best.IsZero() {
		return best, errNoCarrier
	}
	return best, nil
}

// ask sends the question to all neighbours but the target, and returns their number.
func (c *carriers) ask(nonce uint64, target crdt.MachineID) (answers <-chan offer, count int) {
	neighbours := c.t.paths.uncarried()
	s := &search{asked: map[crdt.MachineID]bool{}, answers: make(chan offer, len(neighbours))}
	question := frame{frameAsk, append(binary.BigEndian.AppendUint64(nil, nonce), target[:]...)}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.searches[nonce] = s
	for _, n := range neighbours {
		if n.peer != target && n.queue.push(question, true) == nil {
			s.asked[n.peer] = true
		}
	}
	return s.answers, len(s.asked)
}

func (c *carriers) endSearch(nonce uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.searches, nonce)
}

// offered passes a frameOffer to its search.
func (c *carriers) offered(from crdt.MachineID, body []byte) {
	if len(body) != 8+1 {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.searches[binary.BigEndian.Uint64(body)]; s != nil && s.asked[from] {
		delete(s.asked, from)
		s.answers <- offer{from, body[8] == 1}
	}
}

// serve answers a frameAsk.
func (c *carriers) serve(asker *conn, body []byte) {
	if len(body) != 8+len(crdt.MachineID{}) {
		return
	}
	answer := func(yes bool) {
		reply := append(body[:8:8], 0)
		if yes {
			reply[8] = 1
		}
		_ = asker.queue.push(frame{frameOffer, reply}, true) // the search has a deadline
	}

	target := c.t.connOf(crdt.MachineID(body[8:]))
	if target == nil || !target.carrier.IsZero() {
		answer(false)
		return
	}
	c.t.paths.errand(asker, func(ctx context.Context, done func()) {
		defer done()
		ctx, cancel := context.WithTimeout(ctx, offerWithin)
		defer cancel()
		answer(c.t.answers(ctx, target))
	})
}

// open returns a socket that leads through a carrier to the target, which awaits a handshake on it.
func (c *carriers) open(ctx context.Context, carrier, target crdt.MachineID) (net.Conn, error) {
	d := &dial{t: c.t, id: carrier, proto: identity.ALPNPassage, uncarried: true}
	secure, err := d.run(ctx)
	if err != nil {
		return nil, err
	}
	return requestPassage(ctx, secure.(*tls.Conn), passageRequest{kind: passageCarry, target: target})
}

// blame records that a connection through a carrier has failed. The target may be at fault, so that does not exclude the carrier.
func (c *carriers) blame(carrier crdt.MachineID) {
	c.mu.Lock()
	defer c.mu.Unlock()

	maps.DeleteFunc(c.blamed, func(_ crdt.MachineID, at time.Time) bool { return time.Since(at) > blameFor })
	c.blamed[carrier] = time.Now()
}

// lastFailure returns when a carrier was blamed, or zero if that is long ago.
func (c *carriers) lastFailure(carrier crdt.MachineID) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()

	if at := c.blamed[carrier]; time.Since(at) <= blameFor {
		return at
	}
	return time.Time{}
}

// CarrierOf returns the machine that carries a connection between two members. It is zero if there is none.
func CarrierOf(c net.Conn) crdt.MachineID {
	via := viaOf(c)
	if peer, _ := machineOf(c); via != peer {
		return via
	}
	return crdt.MachineID{}
}

// viaOf returns the field via of a connection's [rawConn].
func viaOf(c net.Conn) crdt.MachineID {
	if secure, ok := c.(*tls.Conn); ok {
		if raw, ok := secure.NetConn().(*rawConn); ok {
			return raw.via
		}
	}
	return crdt.MachineID{}
}
