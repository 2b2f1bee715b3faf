package sites

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"

	"github.com/pires/go-proxyproto"
	"github.com/pires/go-proxyproto/tlvparse"

	"starling.dev/starling/internal/netutil"
)

// A TCP balancer names the visitor in a header of the PROXY protocol. That comes before anything names a site, and all sites share the
// listeners. So the header is only recorded, and each site decides whether it believes the sender (docs/adr/0437).
//
// The library's listener does not fit: it replaces the address of the connection, for all sites and for the limits on clients.

var errUntrustedHeader = errors.New("the site does not accept the PROXY protocol from this sender; see proxyProtocol and trustedProxies")

// proxyHeaderBuffer holds any header of version 1, which the library wants in one read.
const proxyHeaderBuffer = 256

// proxiedListener looks for a header on the connections of senders from which any site accepts one.
type proxiedListener struct {
	net.Listener // of a lobby
	table        *atomic.Pointer[table]
}

// Accept implements net.Listener. It reads nothing, so a slow sender delays no other.
func (l proxiedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}

	balancers := l.table.Load().balancers
	if len(balancers) == 0 || !balancers.Contains(senderOf(c.RemoteAddr().String())) {
		return c, nil
	}
	return &proxiedConn{Conn: c, place: netutil.GuestOf(c)}, nil
}

// proxiedConn is a connection that may begin with a header. The first Read takes that, under the server's timeout for a request's
// header or a handshake. The fields don't change afterwards.
type proxiedConn struct {
	net.Conn
	place  *netutil.Guest
	in     *bufio.Reader // nil before the first Read
	failed error         // of reading the header
	header proxyHeader
}

// proxyHeader is the content of a header. It is zero for a connection without one.
type proxyHeader struct {
	present bool
	// visitor is zero if the balancer names none, as for its own checks.
	visitor netip.Addr
	// secure says that the balancer has ended the visitor's TLS.
	secure bool
}

// NetConn returns the wrapped connection.
func (c *proxiedConn) NetConn() net.Conn { return c.Conn }

// Read implements net.Conn.
func (c *proxiedConn) Read(p []byte) (int, error) {
	if c.in == nil {
		c.in = bufio.NewReaderSize(c.Conn, proxyHeaderBuffer)
		c.header, c.failed = readProxyHeader(c.in)
		c.place.SetVisitor(c.header.visitor)
	}
	if c.failed != nil {
		return 0, c.failed
	}
	return c.in.Read(p)
}

func readProxyHeader(in *bufio.Reader) (proxyHeader, error) {
	header, err := proxyproto.Read(in)
	if errors.Is(err, proxyproto.ErrNoProxyProtocol) {
		return proxyHeader{}, nil
	}
	if err != nil {
		// The server closes the connection without an answer after this type of error.
		return proxyHeader{}, &net.OpError{Op: "read", Net: "tcp", Err: fmt.Errorf("read the PROXY header: %w", err)}
	}

	if header.Command.IsLocal() {
		return proxyHeader{present: true}, nil
	}

	fields, _ := header.TLVs() // broken ones say nothing
	content := proxyHeader{present: true, secure: slices.ContainsFunc(fields, reportsTLS)}
	if source, _, isTCP := header.TCPAddrs(); isTCP {
		content.visitor = source.AddrPort().Addr().Unmap()
	}
	return content, nil
}

// reportsTLS reports whether a field of a header says that the visitor has used TLS. The details of that may be missing.
func reportsTLS(field proxyproto.TLV) bool {
	return tlvparse.IsSSL(field) && field.Value[0]&tlvparse.PP2_BITFIELD_CLIENT_SSL != 0
}

// proxyHeaderOf returns the header of a connection that has been read from. It follows the method NetConn of wrappers, and accepts nil.
func proxyHeaderOf(c net.Conn) proxyHeader {
	switch c := c.(type) {
	case *proxiedConn:
		return c.header
	case interface{ NetConn() net.Conn }:
		return proxyHeaderOf(c.NetConn())
	}
	return proxyHeader{}
}

// accepts reports whether the site serves a connection. Ignoring a header would give all visitors the rights of the balancer's address.
func (s Site) accepts(header proxyHeader, sender netip.Addr) bool {
	return !header.present || (s.ProxyProtocol && s.TrustedProxies.Contains(sender))
}
