package sleep

import (
	"encoding/binary"
	"fmt"
	"net"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
)

// link sends packets into a pod from the machine's end of its link. They meet the programs at the pod's end, such as that of the
// relay, but not the machine's rules, which they have passed before.
type link struct {
	socket int
	to     unix.SockaddrLinklayer
}

func openLink(namespace int, name string) (*link, error) {
	outside, err := netlink.LinkByName(name)
	if err != nil {
		return nil, fmt.Errorf("find the pod's link %s: %w", name, err)
	}
	var inside *net.Interface
	err = linux.Within(namespace, func() (err error) {
		inside, err = net.InterfaceByName(netstack.PodLink)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("find the pod's %s: %w", netstack.PodLink, err)
	}

	l := &link{to: unix.SockaddrLinklayer{Ifindex: outside.Attrs().Index}}
	l.to.Halen = uint8(copy(l.to.Addr[:], inside.HardwareAddr))
	l.socket, err = unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0) // without a protocol, it receives nothing
	if err != nil {
		return nil, fmt.Errorf("open a socket on the pod's link: %w", err)
	}
	return l, nil
}

func (l *link) close() { unix.Close(l.socket) }

// send sends an IP packet.
func (l *link) send(packet []byte) error {
	protocol := uint16(unix.ETH_P_IPV6)
	if packet[0]>>4 == 4 {
		protocol = unix.ETH_P_IP
	}

	to := l.to
	to.Protocol = binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, protocol))
	if err := unix.Sendto(l.socket, packet, 0, &to); err != nil {
		return fmt.Errorf("pass on a connection that has waited: %w", err)
	}
	return nil
}
