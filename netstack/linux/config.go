package linux

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"

	"starling.dev/starling/netstack"
)

// DefaultNamespaces is the directory of named network namespaces that ip(8) uses.
const DefaultNamespaces = "/run/netns"

// Mode is how pods get their addresses, and how other machines reach them.
type Mode string

// The modes of this package.
const (
	// Routed gives pods addresses of the machine's /96, which the other machines route.
	Routed Mode = "routed"
	// Lan gives pods addresses of the LAN's /64. The machine answers neighbour discovery for them.
	Lan Mode = "lan"
	// Cloud gives pods addresses that a custom loop allocates from those that the cloud delegates
	// to the machine. The other machines route each of them.
	Cloud Mode = "cloud"
)

// podIPv4 is the range of pods' IPv4 addresses on every machine. It is masqueraded.
var podIPv4 = netstack.PodIPv4Range()

// Config configures a Network.
type Config struct {
	// Mode is how pods get their addresses; Routed if empty.
	Mode Mode
	// Cluster is the cluster's /48 and Own this machine's /96 of it. Required. In mode lan, pods
	// have addresses of the LAN instead (see LANPrefix), and only the machine has one of its /96.
	Cluster, Own netip.Prefix
	// Scope separates peers that share a mount namespace. Required; letters, digits, '-' and '_'.
	Scope string
	// Namespaces is the directory of named network namespaces; DefaultNamespaces if empty.
	Namespaces string
	// Machine is the path of the network namespace to work in; the process's own if empty.
	Machine string
	// Duplicate, if set, is called in mode lan when another machine answers for the address of a
	// local pod. It must not block.
	Duplicate func(a netip.Addr, mac netstack.MAC)
	// Repair, if set, is called when the machine's network has changed. It restores what other
	// packages have configured beside the Network, and must write only what differs.
	Repair func() error
	// Again, if set, is called when a link that a pod's interface attaches to appears or
	// disappears, so that Attach now has a different result.
	Again func(ctx context.Context, podID string)
	// Forwarding, if set, is a file that stores the machine's original forwarding settings, so that
	// Purge can restore them. It must not survive a reboot. A machine that did not forward before
	// forwards only the cluster's traffic, unless Router is set.
	Forwarding string
	// Router lets the machine forward traffic between its own networks.
	Router bool
	// NamesPort is the port of the name server, to which the machine leads the queries for port 53. With 0, they stay there.
	NamesPort uint16
	// Log is required.
	Log *slog.Logger
}

func (c Config) validate() error {
	if err := c.validatePrefixes(); err != nil {
		return err
	}
	if c.Log == nil {
		return errors.New("no logger")
	}
	return netstack.CheckName("scope", c.Scope)
}

func (c Config) validatePrefixes() error {
	switch {
	case c.Mode != Routed && c.Mode != Lan && c.Mode != Cloud:
		return fmt.Errorf("mode %q: use %s, %s or %s", c.Mode, Routed, Lan, Cloud)
	case c.Cluster.Bits() != netstack.ClusterBits || !c.Cluster.Addr().Is6():
		return fmt.Errorf("cluster prefix %s: it must be an IPv6 /%d", c.Cluster, netstack.ClusterBits)
	case c.Own.Bits() != netstack.MachineBits || !c.Cluster.Contains(c.Own.Addr()):
		return fmt.Errorf("machine prefix %s: it must be a /%d of the cluster's %s", c.Own, netstack.MachineBits, c.Cluster)
	}
	return nil
}

func (c Config) withDefaults() Config {
	if c.Mode == "" {
		c.Mode = Routed
	}
	if c.Namespaces == "" {
		c.Namespaces = DefaultNamespaces
	}
	return c
}
