package relay

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	maxFlows  = 512 // a further one replaces the least recently used
	udpHeader = 8
)

// ends identifies a flow by its client and the address that the client sends to.
type ends struct{ client, asked netip.AddrPort }

// idleTime returns for how long a flow lasts without a datagram. Each lookup of a name has a flow of its own, and ends within seconds.
func (e ends) idleTime() time.Duration {
	if e.asked.Port() == 53 {
		return 10 * time.Second
	}
	return 2 * time.Minute
}

type flow struct {
	net.Conn // to the program
	used     time.Time
}

// OpenUDP listens at an address of the network namespace that is open at fd, and relays datagrams to a target in the same
// namespace until the port is closed. Unlike [Forward], it fails if the address is taken.
func OpenUDP(fd int, at, target netip.AddrPort) (io.Closer, error) {
	p := pod{namespace: fd, inside: new(sync.Mutex), target: target, targetInside: true}
	var l *net.UDPConn
	if err := p.within(func() (err error) { l, err = listenUDP(at); return err }); err != nil {
		return nil, err
	}

	go p.relayUDP(context.Background(), l)
	return l, nil
}

func (p pod) serveUDP(ctx context.Context, at netip.AddrPort) error {
	var l *net.UDPConn
	if p.listen(ctx, func() (err error) { l, err = listenUDP(at); return err }) {
		context.AfterFunc(ctx, func() { l.Close() })
		p.relayUDP(ctx, l)
	}
	return nil
}

// listenUDP opens a socket that tells to which address each datagram was sent.
func listenUDP(at netip.AddrPort) (*net.UDPConn, error) {
	config := net.ListenConfig{Control: option(unix.SOL_IPV6, unix.IPV6_RECVORIGDSTADDR, 1)}
	if at.Addr().Is4() {
		config.Control = option(unix.SOL_IP, unix.IP_RECVORIGDSTADDR, 1)
	}
	l, err := config.ListenPacket(context.Background(), "udp", at.String())
	if err != nil {
		return nil, err
	}
	return l.(*net.UDPConn), nil
}

// relayUDP relays the datagrams of a socket until it is closed.
func (p pod) relayUDP(ctx context.Context, l *net.UDPConn) {
	awaitDatagram(l) // most pods never get one, and need no buffer

	flows, data, control := map[ends]*flow{}, make([]byte, 1<<16), make([]byte, 64)
	var group sync.WaitGroup
	defer group.Wait()
	for {
		n, m, _, client, err := l.ReadMsgUDPAddrPort(data, control)
		if errors.Is(err, net.ErrClosed) {
			for _, f := range flows {
				f.Close()
			}
			return
		} else if err != nil {
			continue
		}
		e := ends{client, destinationIn(control[:m])}
		if f := flows[e]; f != nil && f.send(e, data[:n]) {
			continue
		}
		program, err := p.reach(ctx, "udp", e)
		if err != nil {
			continue
		}
		delete(flows, e)
		if len(flows) == maxFlows {
			oldest := slices.MinFunc(slices.Collect(maps.Keys(flows)), func(a, b ends) int { return flows[a].used.Compare(flows[b].used) })
			flows[oldest].Close()
			delete(flows, oldest)
		}
		flows[e] = &flow{Conn: program}
		flows[e].send(e, data[:n])
		group.Go(func() { p.answer(l, e, program) })
	}
}

// awaitDatagram returns when a datagram waits in a socket, or the socket is closed.
func awaitDatagram(conn *net.UDPConn) {
	if raw, err := conn.SyscallConn(); err == nil {
		_ = raw.Read(func(fd uintptr) bool {
			_, _, err := unix.Recvfrom(int(fd), nil, unix.MSG_PEEK)
			return !errors.Is(err, unix.EAGAIN)
		})
	}
}

// send passes a datagram to the program, and reports whether the flow still works.
func (f *flow) send(e ends, data []byte) bool {
	f.used = time.Now()
	if e.asked.Addr().Is6() { // a silent service may have moved, so its flow expires
		_ = f.SetReadDeadline(f.used.Add(e.idleTime()))
	}
	_, err := f.Write(data)
	if err != nil {
		f.Close()
	}
	return err == nil
}

// answer passes the program's datagrams to the client, from the address that the client has sent to.
func (p pod) answer(l *net.UDPConn, e ends, program net.Conn) {
	defer program.Close()
	packet := make([]byte, 1<<16)
	send := func(n int) { _, _ = l.WriteToUDPAddrPort(packet[udpHeader:][:n], e.client) } // UDP may lose it

	if e.asked != l.LocalAddr().(*net.UDPAddr).AddrPort() {
		client, err := p.dialRaw(e)
		if err != nil {
			return
		}
		defer client.Close()

		binary.BigEndian.PutUint16(packet, e.asked.Port())
		binary.BigEndian.PutUint16(packet[2:], e.client.Port())
		send = func(n int) {
			binary.BigEndian.PutUint16(packet[4:], uint16(udpHeader+n))
			_, _ = client.Write(packet[:udpHeader+n])
		}
	}

	for program.SetReadDeadline(time.Now().Add(e.idleTime())) == nil {
		n, err := program.Read(packet[udpHeader:])
		if err != nil {
			return
		}
		send(n)
	}
}

// dialRaw opens a raw socket to the client of a flow. A socket for UDP would take the port from the pod's programs.
// The kernel offers each datagram to all raw sockets, so they are only for addresses other than the listener's.
func (p pod) dialRaw(e ends) (client net.Conn, err error) {
	dialer := net.Dialer{LocalAddr: &net.IPAddr{IP: e.asked.Addr().AsSlice()}}
	if e.asked.Addr().Is6() {
		dialer.Control = option(unix.SOL_IPV6, unix.IPV6_CHECKSUM, 6) // its offset; IPv4 needs none
	}
	err = p.within(func() (err error) { client, err = dialer.Dial("ip:17", e.client.Addr().String()); return err })
	if err != nil {
		return nil, err
	}
	_ = client.(*net.IPConn).SetReadBuffer(0) // nothing reads the copies that it gets
	return client, nil
}

func option(level, name, value int) func(_, _ string, c syscall.RawConn) error {
	return control(func(fd int) error { return unix.SetsockoptInt(fd, level, name, value) })
}

func control(prepare func(fd int) error) func(_, _ string, c syscall.RawConn) error {
	return func(_, _ string, c syscall.RawConn) (err error) {
		failed := c.Control(func(fd uintptr) { err = prepare(int(fd)) })
		return cmp.Or(failed, err)
	}
}

// destinationIn returns the address that a datagram was sent to, given its control messages.
func destinationIn(control []byte) netip.AddrPort {
	messages, _ := unix.ParseSocketControlMessage(control)
	for _, m := range messages {
		switch to, _ := unix.ParseOrigDstAddr(&m); to := to.(type) {
		case *unix.SockaddrInet4:
			return netip.AddrPortFrom(netip.AddrFrom4(to.Addr), uint16(to.Port))
		case *unix.SockaddrInet6:
			return netip.AddrPortFrom(netip.AddrFrom16(to.Addr), uint16(to.Port))
		}
	}
	return netip.AddrPort{}
}
