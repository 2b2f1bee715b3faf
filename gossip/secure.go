package gossip

import (
	"crypto/ed25519"
	"crypto/tls"
	"fmt"
	"math/rand/v2"

	"starling.dev/starling/crdt"
	"starling.dev/starling/identity"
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
		identity.ALPNFrames, identity.ALPNAPI, identity.ALPNGossip, identity.ALPNJoin, identity.ALPNUser)
	if err != nil {
		return secrets{}, fmt.Errorf("configure the transport: %w", err)
	}
	s := secrets{server: server, client: map[string]*tls.Config{}, instance: rand.Uint64() | 2} // 0 and 1 mean none
	certificate, err := identity.InstanceCertificate(cfg.Key, s.instance)
	if err != nil {
		return secrets{}, fmt.Errorf("configure the transport: %w", err)
	}
	server.Certificates = []tls.Certificate{certificate}
	for _, proto := range []string{identity.ALPNFrames, identity.ALPNAPI, identity.ALPNGossip} {
		if s.client[proto], err = identity.ClientConfig(cfg.Key, cfg.Trust, proto); err != nil {
			return secrets{}, fmt.Errorf("configure the transport: %w", err)
		}
		s.client[proto].Certificates = server.Certificates
	}
	return s, nil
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
