package gossip

import (
	"net"
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"
)

// preferPublicSource is IPV6_PREFER_SRC_PUBLIC of RFC 5014, where public is the opposite of temporary.
const preferPublicSource = 2

// stableSource6 returns the source of the IPv6 default route, or an invalid address. It avoids privacy addresses, which change daily.
func stableSource6() netip.Addr {
	dialer := net.Dialer{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_IPV6, unix.IPV6_ADDR_PREFERENCES, preferPublicSource) // else any source will do
		})
	}}
	c, err := dialer.Dial("udp", netip.AddrPortFrom(anywhere6, 9).String()) // it sends nothing
	if err != nil {
		return netip.Addr{}
	}
	defer c.Close()
	return addrOf(c.LocalAddr())
}
