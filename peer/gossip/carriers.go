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
	"starling.dev/starling/peer/identity"
)

// A machine that needs a carrier asks all its neighbours. Each one that is connected with the target pings it, and then offers
// itself. So the first offer comes over the fastest way that works, and the search for a dead machine costs no handshakes.
// A carrier sees only TLS records, but it can drop them, and offer without a ping. So a manager is preferred to a mere member, and
// one that has failed is chosen last for a while.

const (
	// offerWithin bounds the wait for offers. With its head start, the search ends about when a direct dial times out.
	offerWithin = connectTimeout - headStart
	// blameFor is how long a carrier that has failed is chosen last.
	blameFor = 10 * time.Minute
	// fairTime is enough to connect through a carrier whose round trips to both ends take 200 ms.
	fairTime = 2500 * time.Millisecond
)

var errNoCarrier = errors.New("no other machine can carry the connection")

// carriers finds machines that can carry a connection, and answers their questions.
type carriers struct {
	t *Transport

	mu       sync.Mutex
	searches map[uint64]*search     // by nonce
	blamed   map[carriage]time.Time // when each last failed
}

// carriage is a carrier with a target. Blame is for the pair, or a target could discredit a carrier for all others.
type carriage struct{ carrier, target crdt.MachineID }

// search is one question to the neighbours.
type search struct {
	// asked holds those that have not answered yet, and whether each is a manager. It is guarded by carriers.mu.
	asked   map[crdt.MachineID]bool
	answers chan offer // has room for all of them
}

type offer struct {
	from      crdt.MachineID
	yes       bool
	byManager bool
	failed    time.Time // when it was last blamed; zero if not lately
}

// beats reports whether an offer is better than an earlier one.
func (o offer) beats(earlier offer) bool {
	if !o.yes || !earlier.yes {
		return o.yes
	}
	if !o.failed.Equal(earlier.failed) {
		return o.failed.Before(earlier.failed)
	}
	return o.byManager && !earlier.byManager
}

// find returns a machine that has just heard from the target.
func (c *carriers) find(ctx context.Context, target crdt.MachineID) (crdt.MachineID, error) {
	if ctx.Err() != nil {
		return crdt.MachineID{}, errNoCarrier
	}
	ctx, cancel := context.WithTimeout(ctx, offerWithin)
	defer cancel()

	nonce := rand.Uint64()
	answers, pending, managers := c.ask(nonce, target)
	defer c.endSearch(nonce)

	var best offer
	for ; pending > 0 && ctx.Err() == nil; pending-- {
		var o offer
		select {
		case o = <-answers:
		case <-ctx.Done():
		}
		if o.byManager {
			managers--
		}

		o.failed = c.lastFailure(o.from, target)
		if o.beats(best) {
			best = o
		}
		if best.yes && best.failed.IsZero() && (best.byManager || managers == 0) {
			break
		}
	}

	if !best.yes {
		return crdt.MachineID{}, errNoCarrier
	}
	return best.from, nil
}

// ask sends the question to all neighbours but the target. It returns their number, and that of the managers among them.
func (c *carriers) ask(nonce uint64, target crdt.MachineID) (answers <-chan offer, count, managers int) {
	neighbours := map[*conn]bool{} // whether each is a manager
	for _, n := range c.t.paths.neighbours() {
		neighbours[n] = c.t.paths.isManager(n)
	}
	s := &search{asked: map[crdt.MachineID]bool{}, answers: make(chan offer, len(neighbours))}
	question := frame{frameAsk, append(binary.BigEndian.AppendUint64(nil, nonce), target[:]...)}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.searches[nonce] = s
	for n, isManager := range neighbours {
		if n.peer == target || n.queue.push(question, true) != nil {
			continue
		}
		s.asked[n.peer] = isManager
		if isManager {
			managers++
		}
	}
	return s.answers, len(s.asked), managers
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
	s := c.searches[binary.BigEndian.Uint64(body)]
	if s == nil {
		return
	}
	if isManager, asked := s.asked[from]; asked {
		delete(s.asked, from)
		s.answers <- offer{from: from, yes: body[8] == 1, byManager: isManager}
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
	if target == nil || !target.hasPaths.Load() {
		answer(false)
		return
	}
	started := c.t.paths.errand(asker, func(ctx context.Context, done func()) {
		defer done()
		ctx, cancel := context.WithTimeout(ctx, offerWithin)
		defer cancel()
		answer(c.t.answers(ctx, target))
	})
	if !started {
		answer(false)
	}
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
// It ignores the zero ID.
func (c *carriers) blame(carrier, target crdt.MachineID) {
	if carrier.IsZero() {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()

	maps.DeleteFunc(c.blamed, func(_ carriage, at time.Time) bool { return time.Since(at) > blameFor })
	c.blamed[carriage{carrier, target}] = time.Now()
}

// lastFailure returns when a carrier was blamed, or zero if that is long ago.
func (c *carriers) lastFailure(carrier, target crdt.MachineID) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()

	if at := c.blamed[carriage{carrier, target}]; time.Since(at) <= blameFor {
		return at
	}
	return time.Time{}
}

// Blame reports a connection that has stopped passing data. Its carrier, if it has one, is then chosen last for that machine.
func (p *Paths) Blame(c net.Conn) {
	peer, _ := machineOf(c)
	p.carriers.blame(CarrierOf(c), peer)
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
