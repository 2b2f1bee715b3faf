package gossip

import (
	"bytes"
	"encoding/binary"
	"maps"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"

	"starling.dev/starling/crdt"
)

// Membership's packets use the connection for frames where UDP does not arrive. For a machine that can't be dialed, they use
// nothing else: its address may be a private one of another place. For a machine that has left several probes unanswered, they use
// both, since the fault may lie with the answers. Test packets, which the machine confirms by a frame, show when UDP works again.

const (
	// UDP is doubted after doubtProbes probes in a row, and doubtAfter, without an answer.
	doubtProbes = 3
	doubtAfter  = 3 * time.Second
	// pathTestEvery is the least time between two tests of one path. After blockedPathTests, it is reported as blocked.
	pathTestEvery    = 2 * time.Second
	blockedPathTests = 4
	// confirmEvery is the least time between two confirmations. Anyone can send a test packet.
	confirmEvery = 10 * time.Millisecond
	// forgetAfter is how long the state of a path is kept without a packet to it.
	forgetAfter = 10 * time.Minute
	// maxArrivals bounds the packets that wait for memberlist. More are dropped, as a socket would.
	maxArrivals = 256
)

// pathTestMark begins a test packet. The sender's ID and a nonce of 8 bytes follow.
const pathTestMark = "starling-trial/1"

// detours decides the way of each packet, and receives those that come as frames.
type detours struct {
	t        *Transport
	arrivals chan arrival // maxArrivals

	mu        sync.Mutex
	of        map[crdt.MachineID]*udpPath // only while a probe is unanswered, or UDP is doubted
	confirmed time.Time                   // when this machine last confirmed a test
}

// arrival is a packet that came as a frame.
type arrival struct {
	from   crdt.MachineID
	packet []byte
	at     time.Time
}

// udpPath is the evidence that packets don't arrive at a machine.
type udpPath struct {
	to          netip.AddrPort
	probes      int       // unanswered ones, in a row
	first, last time.Time // of the first of them, and of the last packet
	doubted     bool
	nonce       uint64    // of all tests
	pathTests   int       // in a row, while the machine was connected
	tried       time.Time // time of the last test
}

// isIndirect reports whether packets to a machine use only its connection.
func (d *detours) isIndirect(id crdt.MachineID) bool {
	if d.t.paths.routes.to(id).indirect {
		return true
	}
	c := d.t.connOf(id)
	return c != nil && !c.carrier.IsZero()
}

// send queues a packet for a machine, and connects to it if needed.
func (d *detours) send(id crdt.MachineID, packet []byte) error {
	p, err := d.t.peerFor(id)
	if err != nil {
		return err
	}
	_ = p.queue.push(frame{framePacket, bytes.Clone(packet)}, true) // a full queue loses the packet, as a network may
	return nil
}

// sentByUDP records a packet. If UDP is doubted and the machine is connected, it sends a copy as a frame. It returns a test
// packet if one is due.
func (d *detours) sentByUDP(id crdt.MachineID, to netip.AddrPort, packet []byte, isProbe bool, now time.Time) (pathTest []byte) {
	c := d.t.connOf(id)

	d.mu.Lock()
	defer d.mu.Unlock()
	path := d.of[id]
	if path == nil && !isProbe {
		return nil
	}
	if path == nil {
		maps.DeleteFunc(d.of, func(_ crdt.MachineID, old *udpPath) bool { return now.Sub(old.last) > forgetAfter })
		path = &udpPath{first: now, nonce: rand.Uint64()}
		d.of[id] = path
	}

	path.to, path.last = plainAddress(to), now
	unanswered := path.probes >= doubtProbes && now.Sub(path.first) >= doubtAfter
	path.doubted = (path.doubted || unanswered) && c != nil && c.hasPaths.Load() // no other machine would confirm a test
	if isProbe {
		path.probes++
	}
	if !path.doubted {
		path.pathTests = 0
		return nil
	}

	_ = c.queue.push(frame{framePacket, bytes.Clone(packet)}, true)
	if now.Sub(path.tried) < pathTestEvery {
		return nil
	}
	path.tried = now
	path.pathTests++
	return binary.BigEndian.AppendUint64(append([]byte(pathTestMark), d.t.self[:]...), path.nonce)
}

// answered records an answer to a probe, from a machine or from an address. One of them is zero.
func (d *detours) answered(id crdt.MachineID, from netip.AddrPort) {
	d.mu.Lock()
	defer d.mu.Unlock()

	maps.DeleteFunc(d.of, func(other crdt.MachineID, path *udpPath) bool {
		return !path.doubted && (other == id || path.to == plainAddress(from))
	})
}

// blocked reports whether several tests in a row did not arrive at a machine, and then also their address.
func (d *detours) blocked(id crdt.MachineID) (netip.Addr, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()

	if path := d.of[id]; path != nil && path.pathTests > blockedPathTests {
		return path.to.Addr(), true
	}
	return netip.Addr{}, false
}

// takePathTest confirms a test packet to its sender. It ignores any other packet.
func (d *detours) takePathTest(packet []byte, now time.Time) {
	body, isPathTest := bytes.CutPrefix(packet, []byte(pathTestMark))
	if !isPathTest || len(body) != len(crdt.MachineID{})+8 {
		return
	}
	c := d.t.connOf(crdt.MachineID(body))

	d.mu.Lock()
	defer d.mu.Unlock()
	if c != nil && now.Sub(d.confirmed) >= confirmEvery {
		d.confirmed = now
		_ = c.queue.push(frame{frameArrived, bytes.Clone(body[len(c.peer):])}, true)
	}
}

// confirm receives a frameArrived.
func (d *detours) confirm(from crdt.MachineID, body []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()

	if path := d.of[from]; path != nil && len(body) == 8 && binary.BigEndian.Uint64(body) == path.nonce {
		delete(d.of, from)
	}
}

// deliver receives a framePacket.
func (d *detours) deliver(from crdt.MachineID, packet []byte) {
	if len(packet) > maxPacket {
		return
	}
	select {
	case d.arrivals <- arrival{from, packet, time.Now()}:
	default:
	}
}
