package linux

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/mdlayher/ndp"
	"golang.org/x/sys/unix"
)

// A probe asks probeCount times, and waits probeWait for an answer each time. Every takeover of an address waits
// that long, so it is far shorter than RFC 5227 suggests.
const (
	probeCount = 2
	probeWait  = 75 * time.Millisecond
)

// probe asks on a link whether another computer has an address. It returns that computer's link-layer address, or nil.
func (n *Network) probe(a netip.Addr, link string) (net.HardwareAddr, error) {
	if a.Is4() {
		return n.probeIPv4(a, link)
	}
	conn, l, err := n.openNDP(link)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	ask := func() error { return send(conn, l, solicitation(a, l)) }
	return await(ask, conn.SetReadDeadline, func() (net.HardwareAddr, error) {
		m, _, _, err := conn.ReadFrom()
		if na, ok := m.(*ndp.NeighborAdvertisement); ok && na.TargetAddress == a {
			for _, o := range na.Options {
				if lla, ok := o.(*ndp.LinkLayerAddress); ok && !slices.Equal(lla.Addr, l.HardwareAddr) {
					return lla.Addr, nil
				}
			}
		}
		return nil, err
	})
}

// Offsets in an Ethernet frame with an ARP packet (RFC 826), and its length.
const arpSenderMAC, arpSenderIP, arpLength = 22, 28, 42

// probeIPv4 sends ARP probes (RFC 5227, section 2.1.1), which change no neighbour's cache.
func (n *Network) probeIPv4(a netip.Addr, link string) (net.HardwareAddr, error) {
	var l *net.Interface
	var socket *os.File
	err := Within(n.host.fd, func() (err error) {
		if l, err = net.InterfaceByName(link); err != nil {
			return err
		}
		fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
		if err != nil {
			return err
		}
		socket = os.NewFile(uintptr(fd), "arp")
		arp := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_ARP))
		return unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: arp, Ifindex: l.Index})
	})
	if socket != nil {
		defer socket.Close()
	}
	if err != nil {
		return nil, fmt.Errorf("open a socket for ARP on link %s: %w", link, err)
	}

	request := gratuitous(a, l.HardwareAddr)
	clear(request[arpSenderIP : arpSenderIP+4])
	ask := func() error { _, err := socket.Write(request); return err }
	return await(ask, socket.SetReadDeadline, func() (net.HardwareAddr, error) {
		frame := make([]byte, arpLength)
		size, err := socket.Read(frame)
		if size == arpLength && slices.Equal(frame[arpSenderIP:arpSenderIP+4], a.AsSlice()) {
			return frame[arpSenderMAC:arpSenderIP], nil
		}
		return nil, err
	})
}

// await asks until read returns an answer, or the probes are used up.
func await(ask func() error, setDeadline func(time.Time) error, read func() (net.HardwareAddr, error)) (net.HardwareAddr, error) {
	for range probeCount {
		if err := errors.Join(ask(), setDeadline(time.Now().Add(probeWait))); err != nil {
			return nil, err
		}
		for end := time.Now().Add(probeWait); time.Now().Before(end); {
			if mac, _ := read(); mac != nil { // an error is the deadline, or a malformed message
				return mac, nil
			}
		}
	}
	return nil, nil
}
