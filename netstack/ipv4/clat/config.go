package clat

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"

	"starling.dev/starling/internal/claims"
	"starling.dev/starling/netstack"
)

// Names of our links, and default values.
const (
	PodLink     = "clat"
	machineLink = netstack.TranslatorLink
	defaultMTU  = 1500
	minMTU      = 1280 // RFC 8200
	maxMTU      = 65535 - fragmentHeader
	// shrink is the difference in size between an IPv6 and an IPv4 header.
	shrink = 20
)

var (
	// DefaultPrefix is the NAT64 prefix, by which pods reach IPv4 hosts (RFC 8215).
	DefaultPrefix = netip.MustParsePrefix("64:ff9b:1::/96")
	// ipv4 is the range of pods' IPv4 addresses behind this machine. It is masqueraded, so every
	// machine uses the same one.
	ipv4 = netip.MustParsePrefix(claims.TranslatorRange)
	// nativeRange is for pods that use IPv6 themselves, leadRange for the targets of Lead, and
	// clatRange for pods behind their CLATs. Each pod has the same offset there as in nativeRange.
	nativeRange = netip.MustParsePrefix("10.62.0.0/18")
	leadRange   = netip.MustParsePrefix("10.62.64.0/18")
	clatRange   = netip.MustParsePrefix("10.62.128.0/17")
	// own is the machine's address in the range, and translator the NAT64's, the source of its ICMP
	// errors. They differ, because the kernel drops incoming packets from its own addresses. PickIPv4
	// returns neither. A network that uses the same range is unlikely to have computers at them.
	own, translator = netip.MustParseAddr("10.62.63.251"), netip.MustParseAddr("10.62.63.252")
	// PodAddress is the IPv4 address that every pod sees as its own (RFC 7335).
	PodAddress = netip.MustParseAddr("192.0.0.2")

	// podTranslator is the source of ICMP errors from a pod's CLAT (RFC 7600).
	podTranslator = netip.MustParseAddr("192.0.0.8")
	// between is the prefix of pods' addresses between the two translations. They are never on any
	// link.
	between = netip.MustParsePrefix("64:ff9b:1:1::/96")
)

// Config configures a Device.
type Config struct {
	// Machine is the path of the machine's network namespace; the process's own if empty.
	Machine string
	// Prefix is the NAT64 prefix, a /96 (RFC 6052); DefaultPrefix if zero.
	Prefix netip.Prefix
	// MTU is the MTU of pods' links; 1,500 if 0.
	MTU int
	// TUNOnly turns the fast path off. NoTCX attaches it as on kernels before 6.6.
	TUNOnly, NoTCX bool
	// Log is required.
	Log *slog.Logger
}

func (c Config) withDefaults() Config {
	if !c.Prefix.IsValid() {
		c.Prefix = DefaultPrefix
	}
	if c.MTU == 0 {
		c.MTU = defaultMTU
	}
	return c
}

func (c Config) validate() error {
	switch {
	case c.Log == nil:
		return errors.New("no logger")
	case c.Prefix.Bits() != 96 || !c.Prefix.Addr().Is6():
		return fmt.Errorf("NAT64 prefix %v: it must be an IPv6 /96", c.Prefix)
	case c.Prefix.Overlaps(between):
		return fmt.Errorf("NAT64 prefix %v: %v is used inside the translator; choose another", c.Prefix, between)
	case c.Prefix.Overlaps(netstack.StandInPrefix):
		return fmt.Errorf("NAT64 prefix %v: %v stands for load balancers; choose another", c.Prefix, netstack.StandInPrefix)
	case c.MTU < minMTU || c.MTU > maxMTU:
		return fmt.Errorf("MTU %d: it must be between %d and %d", c.MTU, minMTU, maxMTU)
	}
	return nil
}

// Pod is a pod to serve.
type Pod struct {
	ID      string
	Space   string     // path of its network namespace
	Address netip.Addr // its one IPv6 address
}

func (p Pod) validate() error {
	if err := netstack.CheckName("pod", p.ID); err != nil {
		return err
	}
	if !p.Address.Is6() || p.Address.Is4In6() {
		return fmt.Errorf("pod %s: address %v: it must be an IPv6 address", p.ID, p.Address)
	}
	return nil
}
