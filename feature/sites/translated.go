package sites

import (
	"net"
	"net/netip"

	"starling.dev/starling/netstack/ipv4/clat"
)

// translatedListener gives connections their clients' own addresses. The machine translates those for an IPv4 address from a pool.
type translatedListener struct{ net.Listener }

// Accept implements net.Listener.
func (l translatedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}

	from, ok := c.RemoteAddr().(*net.TCPAddr)
	if !ok || !clat.DefaultPrefix.Contains(from.AddrPort().Addr()) {
		return c, nil
	}
	four := netip.AddrFrom4([4]byte(from.IP[12:]))
	return translatedConn{c, net.TCPAddrFromAddrPort(netip.AddrPortFrom(four, uint16(from.Port)))}, nil
}

type translatedConn struct {
	net.Conn
	client net.Addr
}

// NetConn returns the wrapped connection.
func (c translatedConn) NetConn() net.Conn { return c.Conn }

// RemoteAddr implements net.Conn.
func (c translatedConn) RemoteAddr() net.Addr { return c.client }
