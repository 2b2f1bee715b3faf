package gossip

import (
	"bufio"
	"context"
	"crypto/tls"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
)

// A clone is a second computer with a machine's key, usually from a copy of its disk. Each start of a transport
// is an instance, which its certificate names. A member that has a working connection to one instance of a machine refuses
// any other, and tells it where the first one is. The refused instance doesn't take the member's word: it connects to that
// address, where only a holder of its own key can answer. Then exactly one of the two yields.

// cloneMemory is how long a machine reports a clone after it has last met it.
const cloneMemory = time.Hour

// twinAt is a member's refusal of this instance. It holds the address of the other one.
type twinAt string

// Error implements error.
func (twinAt) Error() string {
	return "the machine is connected to another computer with this machine's key"
}

// Clone says that two computers have used the key of one machine at the same time.
type Clone struct {
	Machine crdt.MachineID
	// Kept is the address of the computer that stays in the cluster. It is invalid if that is this one.
	Kept netip.Addr
	// Refused is the address of the other computer.
	Refused netip.Addr
	// Seen is when the refused one last tried to connect.
	Seen time.Time
}

// clones holds what a transport knows about clones.
type clones struct {
	yielded chan struct{} // closed when this instance yields

	mu   sync.Mutex
	seen map[crdt.MachineID]Clone
	// refused is true once a member has preferred another instance to this one.
	refused bool
	// evicted is an instance that was told to yield before that. This one never yields to it.
	evicted uint64
	// winner is the address of the instance that this one has yielded to.
	winner netip.Addr
}

func newClones() *clones {
	return &clones{yielded: make(chan struct{}), seen: map[crdt.MachineID]Clone{}}
}

// Clones returns the clones that this machine has met within the last hour, sorted by machine.
func (t *Transport) Clones() []Clone {
	t.clones.mu.Lock()
	defer t.clones.mu.Unlock()

	maps.DeleteFunc(t.clones.seen, func(_ crdt.MachineID, c Clone) bool { return time.Since(c.Seen) > cloneMemory })

	return slices.SortedFunc(maps.Values(t.clones.seen), func(a, b Clone) int { return a.Machine.Compare(b.Machine) })
}

// Yielded returns a channel that is closed when this computer has turned out to be a clone. It must then stop.
func (t *Transport) Yielded() <-chan struct{} { return t.clones.yielded }

// YieldedTo returns the address of the computer that stays. It is invalid before Yielded.
func (t *Transport) YieldedTo() netip.Addr {
	t.clones.mu.Lock()
	defer t.clones.mu.Unlock()

	return t.clones.winner
}

func (t *Transport) noteClone(c Clone) {
	t.clones.mu.Lock()
	defer t.clones.mu.Unlock()

	if t.clones.seen[c.Machine].Refused != c.Refused {
		t.cfg.Log.Warn("refused a clone: a second computer has the key of a machine", "id", c.Machine.String(), "clone", c.Refused.String())
	}
	c.Seen = time.Now()
	t.clones.seen[c.Machine] = c
}

// screen reports whether a member's new connection may be served. It is refused if it comes from a clone.
func (t *Transport) screen(ctx context.Context, secure *tls.Conn, id crdt.MachineID) bool {
	instance := identity.PeerInstance(secure.ConnectionState())
	if id == t.self && instance != t.tls.instance {
		t.answerTwin(secure, instance)
		return false
	}

	old := t.connOf(id)
	if old == nil || old.instance == instance {
		return true
	}

	// Usually the peer has restarted, and the old connection is about to end.
	if !t.answers(ctx, old) {
		return t.connOf(id) != old
	}

	kept := t.paths.sourceOf(old.tls)
	t.noteClone(Clone{Machine: id, Kept: kept, Refused: t.paths.sourceOf(secure)})

	at := netip.AddrPortFrom(kept, 0).String() // the port of a connection that the machine has dialed is of no use
	if old.dialedBy == t.self && old.carrier.IsZero() {
		at = old.tls.RemoteAddr().String()
	}
	t.refuseClone(secure, at)

	return false
}

func (t *Transport) connOf(id crdt.MachineID) *conn {
	t.mu.Lock()
	defer t.mu.Unlock()

	p := t.peers[id]
	if p == nil || p.conn == nil {
		return nil
	}

	select {
	case <-p.conn.done:
		return nil
	default:
		return p.conn
	}
}

// answers reports whether a connection still works. It waits until it answers a ping or ends.
func (t *Transport) answers(ctx context.Context, c *conn) bool {
	nonce, answered := t.pings.open()
	defer t.pings.drop(nonce)

	if err := c.queue.push(pingFrame(nonce), true); err != nil {
		return false
	}

	select {
	case <-answered:
		return t.connOf(c.peer) == c // the queue outlives it, so its successor may have answered
	case <-c.done:
	case <-time.After(2 * t.cfg.Timing.DeadAfter):
	case <-ctx.Done():
	}

	return false
}

func (t *Transport) refuseClone(secure *tls.Conn, details string) {
	if secure.ConnectionState().NegotiatedProtocol != identity.ALPNFrames {
		return
	}

	_ = secure.SetWriteDeadline(time.Now().Add(t.cfg.Timing.Dial))
	_, _ = secure.Write(appendFrame(nil, frame{frameRefuse, append([]byte{byte(refuseCloned)}, details...)})) // it will dial again
}

// answerTwin tells another instance of this machine to yield, unless members have refused both and the other has the
// lower number. Then this one gets the same answer from the other.
func (t *Transport) answerTwin(secure *tls.Conn, other uint64) {
	c := t.clones
	c.mu.Lock()
	stays := !c.winner.IsValid() && (!c.refused || c.evicted == other || t.tls.instance < other)
	if stays && !c.refused {
		c.evicted = other
	}
	c.mu.Unlock()

	if stays {
		t.noteClone(Clone{Machine: t.self, Refused: addrOf(secure.RemoteAddr())})
		t.refuseClone(secure, "")
	}
}

// askTwin checks a member's claim that another instance of this machine is at an address, and yields if that one demands it.
func (t *Transport) askTwin(ctx context.Context, address string) {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return
	}
	if at.Port() == 0 {
		at = netip.AddrPortFrom(at.Addr(), t.Port())
	}

	c := t.clones
	c.mu.Lock()
	c.refused = true
	c.mu.Unlock()

	twin := &dial{t: t, id: t.self, proto: identity.ALPNFrames}
	secure, err := twin.at(ctx, at.String())
	if err != nil {
		t.cfg.Log.Warn("a member says that another computer has this machine's key, but it doesn't answer", "at", at.String(), "err", err)
		return
	}
	defer secure.Close()

	_ = secure.SetReadDeadline(time.Now().Add(t.cfg.Timing.Dial))
	f, err := readFrame(bufio.NewReader(secure))
	if err != nil || f.kind != frameRefuse || len(f.body) == 0 || refusal(f.body[0]) != refuseCloned {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	if !c.winner.IsValid() && c.evicted != identity.PeerInstance(secure.ConnectionState()) {
		c.winner = at.Addr()
		close(c.yielded)
	}
}
