package gossip

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
)

// standInPort is the port of all stand-in addresses. memberlist treats the address as part
// of a node's identity: it rejects a live node at a new address. Here the key is the
// identity, so memberlist gets a stand-in address that is derived from the machine's ID and
// never changes. The real address travels as metadata, and wire sends packets there.
const standInPort = 7946

// connectTimeout is the timeout for opening a TCP connection.
const connectTimeout = 2 * time.Second

// maxPacket is the largest packet, in bytes; memberlist sends 1,400 at most.
const maxPacket = 2048

// standIn returns the stand-in address for an ID. The address only appears in this process
// and in memberlist's messages, and nothing routes to it.
func standIn(id crdt.MachineID) netip.AddrPort {
	var a [16]byte
	a[0] = 0xfd
	copy(a[1:], id[:15])
	return netip.AddrPortFrom(netip.AddrFrom16(a), standInPort)
}

var errFiltered = errors.New("no route to the machine (filtered)")

// wire is memberlist's transport. Packets use UDP, or else a connection (detour.go). Streams use
// mutual TLS, so that only members can send a whole state. Machines are addressed by name.
type wire struct {
	socket  *net.UDPConn
	label   string
	self    crdt.MachineID
	table   *table
	streams Streams
	paths   *Paths // may be nil
	keys    *keys
	filter  func(to crdt.MachineID) bool
	packets chan *memberlist.Packet // unbuffered: packets wait in the kernel's buffer
	conns   chan net.Conn           // unbuffered, as in memberlist's own transport
	stop    chan struct{}
	once    sync.Once // closes stop
	traffic *traffic
	losses  *losses

	mu   sync.Mutex
	open map[crdt.MachineID]int // number of open streams that each machine opened
}

// maxStreams limits the open streams of one machine. Each may need several megabytes.
const maxStreams = 4

// traffic counts the bytes sent, above UDP and TCP.
type traffic struct{ out atomic.Uint64 }

func newWire(socket *net.UDPConn, m *Membership) *wire {
	return &wire{
		socket: socket, label: m.cfg.Cluster, self: m.cfg.Self.ID, table: m.table, streams: m.cfg.Streams, keys: m.keys, filter: m.cfg.Filter, traffic: &m.traffic,
		packets: make(chan *memberlist.Packet), conns: make(chan net.Conn), stop: make(chan struct{}),
		open: map[crdt.MachineID]int{}, losses: &m.losses, paths: m.cfg.Paths,
	}
}

// FinalAdvertiseAddr returns the stand-in of this machine.
func (w *wire) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return standIn(w.self).Addr().AsSlice(), standInPort, nil
}

// WriteTo fails, because an address without a name doesn't identify a machine.
func (w *wire) WriteTo(_ []byte, addr string) (time.Time, error) {
	return time.Time{}, fmt.Errorf("send a packet to %s: which machine is it?", addr)
}

// DialTimeout fails for the same reason as WriteTo.
func (w *wire) DialTimeout(addr string, _ time.Duration) (net.Conn, error) {
	return nil, fmt.Errorf("connect to %s: which machine is it?", addr)
}

// WriteToAddress sends a packet to a machine. It drops a filtered packet without an error,
// like a packet that is lost on the way.
func (w *wire) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	id, err := parseMachineID(a.Name)
	if err != nil {
		return time.Time{}, err
	}
	if w.filter != nil && !w.filter(id) {
		return time.Now(), nil
	}

	to, byUDP := packetAddress(w.table, w.paths, id)
	switch {
	case !to.IsValid():
		return time.Time{}, fmt.Errorf("send a packet to %s: %w", id, ErrUnknownMachine)
	case !byUDP:
		return time.Now(), w.paths.detours.send(id, b)
	}

	plain, ok := w.keys.openPacket(b, w.label, nil)
	isProbe := ok && w.losses.sent(to, plain, time.Now())
	if w.paths != nil {
		if pathTest := w.paths.detours.sentByUDP(id, to, b, isProbe, time.Now()); pathTest != nil {
			_ = w.writeUDP(pathTest, to) // the packet below fails alike
		}
	}
	err = w.writeUDP(b, to)
	if w.paths != nil && w.paths.t.connected(id) {
		err = nil // a firewall may refuse the packet, and memberlist would then not wait for the answer to its copy
	}
	return time.Now(), err
}

func (w *wire) writeUDP(b []byte, to netip.AddrPort) error {
	n, err := w.socket.WriteToUDPAddrPort(b, to)
	w.traffic.out.Add(uint64(n))
	return err
}

// packetAddress returns where packets for a machine go: where dials find it, if gossip names that address too or it is of the other
// IP family, else to the advertised one. The address is invalid for an unknown machine. byUDP is false then, and if the packets use
// only the connection.
func packetAddress(t *table, paths *Paths, id crdt.MachineID) (to netip.AddrPort, byUDP bool) {
	k, known := t.where(id)
	switch {
	case !known || paths == nil:
		return k.Addr, known
	case paths.detours.isIndirect(id):
		return k.Addr, false
	}

	host := paths.routes.to(id).host()
	if host.IsValid() && (host == k.Seen || host == k.Also.V4 || host == k.Also.V6 || host.Is4() != k.Addr.Addr().Is4()) {
		return netip.AddrPortFrom(host, k.Addr.Port()), true
	}
	return k.Addr, true
}

// DialAddressTimeout opens a stream to a machine.
func (w *wire) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	id, err := parseMachineID(a.Name)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	c, err := w.streams.DialGossip(ctx, id)
	if err != nil {
		return nil, err
	}
	w.table.reached(id)
	if err := w.keys.exchange(c, timeout); err != nil {
		c.Close()
		return nil, err
	}
	return w.checked(c, func() {}), nil
}

func (w *wire) checked(c net.Conn, closed func()) net.Conn {
	return &checkedConn{Conn: c, keys: w.keys, label: w.label, closed: closed}
}

// PacketCh returns the channel of the received packets.
func (w *wire) PacketCh() <-chan *memberlist.Packet { return w.packets }

// StreamCh returns the channel of the streams that other machines opened.
func (w *wire) StreamCh() <-chan net.Conn { return w.conns }

// receive reads packets until Shutdown.
func (w *wire) receive() {
	buf, scratch := make([]byte, maxPacket+1), make([]byte, maxPacket)
	for {
		n, from, err := w.socket.ReadFromUDPAddrPort(buf)
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil || n > maxPacket: // for example an ICMP error
			continue
		}

		now := time.Now()
		plain, ok := w.keys.openPacket(buf[:n], w.label, scratch)
		if !ok && w.paths != nil {
			w.paths.detours.takePathTest(buf[:n], now)
		}
		if !ok || checkPacket(plain) != nil {
			continue
		}
		if isAnswer := w.losses.received(from, plain, now); isAnswer && w.paths != nil {
			w.paths.detours.answered(crdt.MachineID{}, from)
		}
		w.pass(slices.Clone(buf[:n]), from, now)
	}
}

// receiveFrames takes the packets that come over connections, until Shutdown.
func (w *wire) receiveFrames() {
	if w.paths == nil {
		return
	}

	scratch := make([]byte, maxPacket)
	for {
		var a arrival
		select {
		case a = <-w.paths.detours.arrivals:
		case <-w.stop:
			return
		}

		plain, ok := w.keys.openPacket(a.packet, w.label, scratch)
		if !ok || checkPacket(plain) != nil {
			continue
		}
		if from, byUDP := packetAddress(w.table, w.paths, a.from); byUDP && w.losses.received(from, plain, a.at) {
			w.paths.detours.answered(a.from, netip.AddrPort{})
		}
		w.pass(a.packet, standIn(a.from), a.at)
	}
}

// pass gives a checked packet to memberlist.
func (w *wire) pass(packet []byte, from netip.AddrPort, at time.Time) {
	select {
	case w.packets <- &memberlist.Packet{Buf: packet, From: net.UDPAddrFromAddrPort(from), Timestamp: at}:
	case <-w.stop:
	}
}

// accept accepts the streams of members until Shutdown.
func (w *wire) accept() {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	for {
		c, err := w.streams.GossipListener().Accept()
		if err != nil {
			return
		}
		tasks.Go(func() { w.take(c) })
	}
}

// take exchanges the gossip keys on a new stream and passes it to memberlist.
func (w *wire) take(c net.Conn) {
	id, _ := machineOf(c)
	w.table.reached(id)
	if !w.enter(id) {
		c.Close()
		return
	}
	checked := w.checked(c, sync.OnceFunc(func() { w.leave(id) }))
	if err := w.keys.exchange(c, connectTimeout); err != nil {
		checked.Close()
		return
	}
	select {
	case w.conns <- checked:
	case <-w.stop:
		checked.Close()
	}
}

// enter counts a stream that a machine opened. It returns false if the machine has too many.
func (w *wire) enter(id crdt.MachineID) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.open[id] >= maxStreams {
		return false
	}
	w.open[id]++
	return true
}

func (w *wire) leave(id crdt.MachineID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.open[id]--; w.open[id] == 0 {
		delete(w.open, id)
	}
}

// machineOf returns the machine at the other end of a member's connection.
func machineOf(c net.Conn) (crdt.MachineID, bool) {
	secure, ok := c.(*tls.Conn)
	if !ok {
		return crdt.MachineID{}, false
	}
	key, err := identity.PeerKey(secure.ConnectionState())
	if err != nil {
		return crdt.MachineID{}, false
	}
	return identity.IDOf(key), true
}

// Shutdown closes the socket and ends receive and accept.
func (w *wire) Shutdown() error {
	var err error
	w.once.Do(func() {
		close(w.stop)
		err = errors.Join(w.socket.Close(), w.streams.GossipListener().Close())
	})
	return err
}

func addrOf(a net.Addr) netip.Addr {
	ap, err := netip.ParseAddrPort(a.String())
	if err != nil {
		return netip.Addr{}
	}
	return ap.Addr().Unmap().WithZone("")
}
