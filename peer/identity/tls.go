package identity

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"time"
)

// The protocols that peers speak over TLS (RFC 7301). A server accepts non-members only on ALPNJoin,
// where it must serve only the join exchange, and on ALPNUser, where it must find out who they are.
const (
	ALPNFrames = "starling/1"
	ALPNJoin   = "starling-join/1"
	ALPNAPI    = "h2"
	ALPNGossip = "starling-gossip/1"
	ALPNUser   = "starling-user/1"
	// ALPNPassage prepares a socket for a further handshake, where one machine can't dial another.
	ALPNPassage = "starling-passage/1"
	// ALPNTunnel carries WireGuard's packets.
	ALPNTunnel = "starling-tunnel/1"
)

// isOpen reports whether the handshake of a protocol accepts any key.
func isOpen(protocol string) bool { return protocol == ALPNJoin || protocol == ALPNUser }

// Trust decides which keys belong to the cluster now. It is called at every handshake, from many goroutines.
type Trust interface {
	Admitted(pub ed25519.PublicKey) (Machine, bool)
}

// Certificate wraps a machine's key in a self-signed certificate. TLS requires a certificate, but
// peers check only the key in it.
func Certificate(key ed25519.PrivateKey) (tls.Certificate, error) { return InstanceCertificate(key, 1) }

// InstanceCertificate is like [Certificate], with a number that tells apart the processes that use the key.
func InstanceCertificate(key ed25519.PrivateKey, instance uint64) (tls.Certificate, error) {
	pub := publicOf(key)
	template := &x509.Certificate{
		SerialNumber: new(big.Int).SetUint64(instance),
		Subject:      pkix.Name{CommonName: IDOf(pub).String()},
		NotBefore:    time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC),
		// RFC 5280, section 4.1.2.5: no well-defined end. The log decides when trust ends.
		NotAfter:    time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC),
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	der, err := x509.CreateCertificate(nil, template, template, pub, key)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("make certificate: %w", err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, nil
}

// ServerConfig returns the TLS configuration of a peer's listener for the given protocols. A client
// must show a member's key, except on ALPNJoin and ALPNUser, which accept any key.
func ServerConfig(key ed25519.PrivateKey, trust Trust, protocols ...string) (*tls.Config, error) {
	config, err := baseConfig(key, protocols)
	if err != nil {
		return nil, err
	}
	config.ClientAuth = tls.RequireAnyClientCert
	config.VerifyConnection = func(state tls.ConnectionState) error {
		return verifyPeer(state, trust, protocols)
	}
	return config, nil
}

// ClientConfig returns the TLS configuration for connections to members. The server must show a
// member's key. The caller checks with [PeerKey] that it is the intended member.
func ClientConfig(key ed25519.PrivateKey, trust Trust, protocols ...string) (*tls.Config, error) {
	return clientConfig(key, trust, slices.DeleteFunc(slices.Clone(protocols), isOpen))
}

// JoinConfig returns the TLS configuration of a newcomer, which knows no member's key yet.
// [Hello.Verify] proves the server's identity instead.
func JoinConfig(key ed25519.PrivateKey) (*tls.Config, error) {
	return clientConfig(key, nil, []string{ALPNJoin})
}

// UserConfig returns the TLS configuration of a user. It accepts any server, so the caller must check [PeerKey].
func UserConfig(key ed25519.PrivateKey) (*tls.Config, error) {
	return clientConfig(key, nil, []string{ALPNUser})
}

func clientConfig(key ed25519.PrivateKey, trust Trust, protocols []string) (*tls.Config, error) {
	config, err := baseConfig(key, protocols)
	if err != nil {
		return nil, err
	}
	// The standard check needs names and authorities, which don't exist here. VerifyConnection
	// replaces it, on resumed connections too.
	config.InsecureSkipVerify = true
	config.VerifyConnection = func(state tls.ConnectionState) error {
		return verifyPeer(state, trust, protocols)
	}
	return config, nil
}

func baseConfig(key ed25519.PrivateKey, protocols []string) (*tls.Config, error) {
	if len(protocols) == 0 {
		return nil, errors.New("configure TLS: no protocol given")
	}
	cert, err := Certificate(key)
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		Certificates: []tls.Certificate{cert},
		MinVersion:   tls.VersionTLS13,
		NextProtos:   slices.Clone(protocols),
		// A session ticket would stay valid after a removal.
		SessionTicketsDisabled: true,
	}, nil
}

// verifyPeer runs after the handshake has proved that the peer holds its key.
func verifyPeer(state tls.ConnectionState, trust Trust, protocols []string) error {
	pub, err := PeerKey(state)
	if err != nil {
		return err
	}
	// Without ALPN the handshake succeeds, but the protocol is unknown.
	if !slices.Contains(protocols, state.NegotiatedProtocol) {
		return fmt.Errorf("the peer supports none of the protocols %q", protocols)
	}
	if isOpen(state.NegotiatedProtocol) {
		return nil
	}
	if _, ok := trust.Admitted(pub); !ok {
		return fmt.Errorf("%w: %s", ErrNonMemberKey, IDOf(pub))
	}
	return nil
}

// PeerKey returns the key that the other side of a connection proved to hold.
func PeerKey(state tls.ConnectionState) (ed25519.PublicKey, error) {
	if len(state.PeerCertificates) == 0 {
		return nil, errors.New("the peer sent no certificate")
	}
	pub, ok := state.PeerCertificates[0].PublicKey.(ed25519.PublicKey)
	if !ok {
		return nil, errors.New("the peer's certificate has no Ed25519 key")
	}
	return pub, nil
}

// PeerInstance returns the number in the other side's [InstanceCertificate], or 0 if it has sent no certificate.
func PeerInstance(state tls.ConnectionState) uint64 {
	if len(state.PeerCertificates) == 0 {
		return 0
	}

	return state.PeerCertificates[0].SerialNumber.Uint64()
}

// bindingLabel is the exporter label of RFC 9266, section 2.
const bindingLabel = "EXPORTER-Channel-Binding"

// ChannelBinding returns a value that only the two ends of this connection share.
func ChannelBinding(state tls.ConnectionState) ([32]byte, error) {
	b, err := state.ExportKeyingMaterial(bindingLabel, nil, 32)
	if err != nil {
		return [32]byte{}, fmt.Errorf("bind to the channel: %w", err)
	}
	return [32]byte(b), nil
}
