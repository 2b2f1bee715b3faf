package udpstream

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// socketBuffer holds the datagrams that arrive while the process is busy.
	socketBuffer = 2 << 20
	// maxSegments and maxPayload are the kernel's limits for one write of several datagrams.
	maxSegments, maxPayload = 64, 65507
)

// socket is a UDP socket on the loopback link. It is connected, so the kernel gives it the datagrams of one port only.
type socket struct {
	conn  *net.UDPConn
	muted atomic.Bool // nothing is written
}

// ownAddress returns a random address in 127.128.0.0/9. Under load, WireGuard limits the handshakes of each source address, so one
// machine could starve all others if their sockets shared one.
func ownAddress() net.IP {
	return net.IPv4(127, byte(128+rand.N(127)), byte(rand.N(256)), byte(rand.N(256)))
}

func openSocket(port uint16) (*socket, error) {
	conn, err := net.DialUDP("udp4", &net.UDPAddr{IP: ownAddress()}, &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: int(port)})
	if err != nil {
		return nil, fmt.Errorf("open a socket to UDP port %d of the loopback link: %w", port, err)
	}
	raw, err := conn.SyscallConn()
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}

	// The options only make it faster. Without CAP_NET_ADMIN, net.core.rmem_max limits the buffer.
	_ = conn.SetReadBuffer(socketBuffer)
	_ = raw.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, socketBuffer)
		_ = unix.SetsockoptInt(int(fd), unix.SOL_UDP, unix.UDP_GRO, 1)
	})

	// This end begins the flow with an empty datagram. To the connection tracker, the port's datagrams are then answers: a
	// firewall accepts them, and a host port that has this socket's number doesn't divert them.
	_, _ = conn.Write(nil)
	return &socket{conn: conn}, nil
}

func (s *socket) addr() netip.AddrPort { return s.conn.LocalAddr().(*net.UDPAddr).AddrPort() }

func (s *socket) close() { s.conn.Close() }

// readInto queues the datagrams that arrive, until the socket is closed.
func (s *socket) readInto(q *queue) {
	data, control := make([]byte, maxDatagram), make([]byte, unix.CmsgSpace(4))
	for {
		n, controlSize, _, _, err := s.conn.ReadMsgUDPAddrPort(data, control)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil || n == 0 { // an error reports, once, that an earlier datagram found the port closed
			continue
		}

		size := n
		if controlSize > 0 { // the kernel has joined several datagrams (UDP_GRO), and gives their size
			size = int(binary.NativeEndian.Uint32(control[unix.CmsgLen(0):]))
		}
		q.push(data[:n], size, time.Now())
	}
}

// burst gathers datagrams for one write to a socket, which the kernel splits again (UDP_SEGMENT).
type burst struct {
	socket *socket
	data   []byte
	size   int // of each datagram in data; the last one may be shorter
}

// add copies a datagram into the burst. It flushes the earlier ones first if it can't follow them.
func (b *burst) add(datagram []byte) {
	if len(b.data) > 0 && !b.fits(len(datagram)) {
		b.flush()
	}
	if len(b.data) == 0 {
		b.size = len(datagram)
	}
	b.data = append(b.data, datagram...)
}

func (b *burst) fits(size int) bool {
	isOpen := len(b.data)%b.size == 0 && len(b.data)/b.size < maxSegments
	return isOpen && size <= b.size && len(b.data)+size <= maxPayload
}

// flush writes the datagrams. Those that the kernel refuses are lost, as on any network.
func (b *burst) flush() {
	data := b.data
	b.data = b.data[:0]
	if len(data) == 0 || b.socket.muted.Load() {
		return
	}

	var control []byte
	if len(data) > b.size {
		control = segmentControl(b.size)
	}
	_, _, _ = b.socket.conn.WriteMsgUDP(data, control, nil)
}

// segmentControl returns the control message that splits a write into datagrams of the given size.
func segmentControl(size int) []byte {
	header := unix.Cmsghdr{Level: unix.SOL_UDP, Type: unix.UDP_SEGMENT}
	header.SetLen(unix.CmsgLen(2))

	control := make([]byte, unix.CmsgSpace(2))
	_, _ = binary.Encode(control, binary.NativeEndian, header) // it fits
	binary.NativeEndian.PutUint16(control[unix.CmsgLen(0):], uint16(size))
	return control
}
