package join

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"

	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/peer/identity"
)

// Find is for a machine that has joined already, and has lost the others. It returns a row of the peer table for the machine that
// answers at an address (host, or host:port). That machine must prove a key that trust admits.
func Find(ctx context.Context, key ed25519.PrivateKey, trust identity.Trust, addr string) (gossip.Known, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTime)
	defer cancel()

	conf, err := identity.ClientConfig(key, trust, identity.ALPNGossip)
	if err != nil {
		return gossip.Known{}, err
	}
	stranger, isMember := false, conf.VerifyConnection
	conf.VerifyConnection = func(state tls.ConnectionState) error {
		err := isMember(state)
		stranger = err != nil
		return err
	}

	secure, err := dialJoin(ctx, conf, withPort(addr))
	if stranger {
		return gossip.Known{}, fmt.Errorf("this machine does not know the one at %s as part of its cluster; check the address", addr)
	}
	if err != nil {
		return gossip.Known{}, err
	}
	defer secure.Close()

	other, err := identity.PeerKey(secure.ConnectionState())
	if err != nil {
		return gossip.Known{}, err
	}
	at := remoteAddr(secure)
	return gossip.Known{
		ID: identity.IDOf(other), Addr: netip.AddrPortFrom(at.Addr(), gossip.DefaultGossipPort), StreamPort: at.Port(), Found: at,
	}, nil
}

// remoteAddr returns the address of a connection's other end.
func remoteAddr(secure *tls.Conn) netip.AddrPort {
	at := secure.RemoteAddr().(*net.TCPAddr).AddrPort()
	return netip.AddrPortFrom(at.Addr().Unmap(), at.Port())
}
