package gossip

import (
	"crypto/ed25519"
	"crypto/tls"
	"fmt"
	"math/rand/v2"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
)

// secrets holds the TLS configurations of a transport. ALPN selects the protocol of a
// connection, since all share one port.
type secrets struct {
	server *tls.Config
	client map[string]*tls.Config // by protocol
	// instance is random, and tells this transport from a clone's.
	instance uint64
}

func newSecrets(cfg TransportConfig) (secrets, error) {
	server, err := identity.ServerConfig(cfg.Key, greeted{cfg.Trust, cfg.Removed},
		identity.ALPNFrames, identity.ALPNAPI, identity.ALPNGossip, identity.ALPNJoin, identity.ALPNUser,
		identity.ALPNPassage, identity.ALPNTunnel)
	if err != nil {
		return secrets{}, fmt.Errorf("configure the transport: %w", err)
	}
	s := secrets{server: server, client: map[string]*tls.Config{}, instance: rand.Uint64() | 2} // 0 and 1 mean none
	certificate, err := identity.InstanceCertificate(cfg.Key, s.instance)
	if err != nil {
		return secrets{}, fmt.Errorf("configure the transport: %w", err)
	}
	server.Certificates = []tls.Certificate{certificate}
	for _, proto := range []string{identity.ALPNFrames, identity.ALPNAPI, identity.ALPNGossip, identity.ALPNPassage, identity.ALPNTunnel} {
		if s.client[proto], err = identity.ClientConfig(cfg.Key, cfg.Trust, proto); err != nil {
			return secrets{}, fmt.Errorf("configure the transport: %w", err)
		}
		s.client[proto].Certificates = server.Certificates
	}
	return s, nil
}

// clientOf returns the configuration for a connection to one machine. Two homes may use the same private addresses, so another
// member may answer. The handshake then fails before that member has learned who calls, and its connections stay as they are.
func (s secrets) clientOf(id crdt.MachineID, proto string) *tls.Config {
	config := s.client[proto].Clone()
	isMember := config.VerifyConnection
	config.VerifyConnection = func(state tls.ConnectionState) error {
		if err := isMember(state); err != nil {
			return err
		}
		key, _ := identity.PeerKey(state) // isMember has checked it
		if got := identity.IDOf(key); got != id {
			return fmt.Errorf("another machine answers there: %s", got)
		}
		return nil
	}
	return config
}

// greeted also admits removed machines to the handshake, but only to inform them of their
// removal.
type greeted struct {
	identity.Trust
	removed func(crdt.MachineID) bool // nil if no machine was removed
}

// Admitted implements identity.Trust.
func (g greeted) Admitted(pub ed25519.PublicKey) (identity.Machine, bool) {
	m, ok := g.Trust.Admitted(pub)
	return m, ok || g.removed != nil && g.removed(identity.IDOf(pub))
}
