package wireguard

import (
	"errors"
	"log/slog"
	"net/netip"
	"time"

	"golang.zx2c4.com/wireguard/wgctrl/wgtypes"

	"starling.dev/starling/internal/claims"
	"starling.dev/starling/netstack"
)

// DefaultPort is WireGuard's usual UDP port.
const DefaultPort = claims.TunnelPort

// Sizes in bytes.
const (
	overhead    = netstack.TunnelOverhead
	minMTU      = 1280 // RFC 8200
	loopbackMTU = 65536
)

// keepalive is the interval of packets on an idle tunnel, so that NATs keep its entry and both ends
// know that it works. A tunnel that receives nothing for silence is considered broken.
const (
	keepalive = 25 * time.Second
	silence   = 65 * time.Second
	// sampling is the interval at which the peers' counters are read.
	sampling = 5 * time.Second
)

// A tunnel is stalled if it has sent stallBytes since it last received a packet, at least stallTime ago. WireGuard answers any data
// within 10 seconds. Three handshakes are enough bytes, and the keepalives between two sessions are not.
const (
	stallBytes = 400
	stallTime  = 15 * time.Second
)

// Key is a public or private key.
type Key = wgtypes.Key

// NewKey returns a random private key.
func NewKey() (Key, error) { return wgtypes.GeneratePrivateKey() }

// ParseKey parses a key in base64.
func ParseKey(s string) (Key, error) { return wgtypes.ParseKey(s) }

// Config configures a Device.
type Config struct {
	// Machine is the path of the network namespace to work in; the process's own if empty.
	Machine string
	// Link is the device's name; netstack.TunnelLink if empty.
	Link string
	// Port is the UDP port that the device listens on; DefaultPort if 0.
	Port uint16
	// Spare lists the ports to try, in order, if another program has Port.
	Spare []uint16
	// Private is the machine's private key. Required.
	Private Key
	// Underlay returns the MTU of the links below the tunnels, for a device that has no route to a peer. Required.
	Underlay func() (int, error)
	// InProcess disables the kernel's WireGuard.
	InProcess bool
	// Paths lets the device find other endpoints than the advertised ones, and use connections where packets don't arrive. Optional.
	Paths Paths
	// Log is required.
	Log *slog.Logger
}

func (c Config) withDefaults() Config {
	if c.Link == "" {
		c.Link = netstack.TunnelLink
	}
	if c.Port == 0 {
		c.Port = DefaultPort
	}
	return c
}

func (c Config) validate() error {
	switch {
	case c.Private == Key{}:
		return errors.New("no private key")
	case c.Underlay == nil:
		return errors.New("no source of the underlay's MTU")
	case c.Log == nil:
		return errors.New("no logger")
	}
	return nil
}

// Facts are the properties of a machine's device that other machines need.
type Facts struct {
	Public Key
	Port   uint16
	// Kind is "kernel" or "process".
	Kind string
	MTU  int
}

// Peer is another machine.
type Peer struct {
	Machine  string
	Public   Key
	Endpoint netip.AddrPort // the address that the machine advertises
	Prefixes []netip.Prefix // behind the machine
}

// Tunnel is the state of the tunnel to a peer, as this end sees it.
type Tunnel struct {
	Peer
	Seen           netip.AddrPort // where its packets come from, or are sent to
	Handshake      time.Time      // time of the last handshake; zero if there was none
	Last           time.Time      // when the last packet arrived, within some seconds; zero if none did
	Sent, Received uint64         // bytes
	// Forwarded says that the packets travel through a connection. Seen is then a socket of this machine.
	Forwarded bool
	// Carrier names the machine that carries that connection. It is empty if there is none.
	Carrier string

	stalled bool // this end sends, and an answer is overdue
}

// Heard reports whether a packet from the peer arrived recently.
func (t Tunnel) Heard(now time.Time) bool { return !t.Last.IsZero() && now.Sub(t.Last) < silence }

// Works reports whether the tunnel works in both directions, as far as this end can tell: packets
// from the peer arrive, and the last handshake is recent.
func (t Tunnel) Works(now time.Time) bool {
	return t.Heard(now) && t.hasSession(now)
}

func (t Tunnel) hasSession(now time.Time) bool {
	return !t.Handshake.IsZero() && now.Sub(t.Handshake) < expiry+keepalive
}
