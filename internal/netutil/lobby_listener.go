package netutil

import (
	"net"
	"net/netip"
)

// Listen returns a listener whose connections have a place in the lobby until they are closed. Each read and
// write is a sign of life.
func (l *Lobby) Listen(from net.Listener) net.Listener { return listener{from, l} }

type listener struct {
	net.Listener
	lobby *Lobby
}

// Accept waits for the next connection.
func (l listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &conn{c, l.lobby.Enter(AddressOf(c.RemoteAddr().String()), func() { c.Close() })}, nil
}

// AddressOf returns the address in "host:port". If there is none, it returns the zero address, which also is a
// valid source.
func AddressOf(hostport string) netip.Addr {
	a, _ := netip.ParseAddrPort(hostport)
	return a.Addr()
}

type conn struct {
	net.Conn
	guest *Guest
}

// GuestOf returns the place of a connection, which must come straight from a listener of [Lobby.Listen].
func GuestOf(c net.Conn) *Guest { return c.(*conn).guest }

// NetConn returns the wrapped connection.
func (c *conn) NetConn() net.Conn { return c.Conn }

// Read reads from the connection, and is a sign of life.
func (c *conn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.guest.Touch()
	return n, err
}

// Write writes to the connection, and is a sign of life.
func (c *conn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.guest.Touch()
	return n, err
}

// Close closes the connection and frees its place.
func (c *conn) Close() error {
	c.guest.Leave()
	return c.Conn.Close()
}
