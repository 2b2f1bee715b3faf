package daemon

import (
	"cmp"
	"errors"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/daemon/home"
	"starling.dev/starling/feature/upgrade"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/peer/identity"
)

// Defaults for a machine that runs one peer.
const (
	DefaultData      = "/var/lib/starling"
	DefaultSocket    = "/run/starling/peer.sock"
	DefaultNamespace = "starling"
)

// Config configures a peer. Empty fields take their defaults.
type Config struct {
	// Data is the data directory. Default: DefaultData.
	Data string
	// Socket is the Unix socket for commands. Default: DefaultSocket.
	Socket string
	// Name is the machine's name when it begins or joins a cluster. Default: the first label of the host name.
	Name string
	// Cluster is the name of a cluster that begins here. Default: "starling".
	Cluster string
	// Network is the network mode of a cluster that begins here: "routed", "lan" or "cloud". Default: routed.
	// Machines that join use the cluster's mode.
	Network string
	// Bind is the address that both ports listen on. Default: all addresses.
	Bind netip.Addr
	// GossipPort (UDP) and StreamPort (TCP) are the ports for other members. Defaults: 7946, 7947.
	GossipPort, StreamPort uint16
	// Advertise is the address that others use to reach this machine. Default: the source address towards them.
	Advertise netip.Addr
	// ContainerdSocket is the socket of the system's containerd. Default: oci.SystemSocket.
	ContainerdSocket string
	// SeparateShims gives each new container its own containerd shim. Default: most share a few.
	SeparateShims bool
	// NoStallKill leaves it to the kernel to kill a container when the pods stall for lack of memory.
	NoStallKill bool
	// Namespace is the peer's containerd namespace, and the prefix of the names that it uses on the machine.
	// Default: DefaultNamespace.
	Namespace string
	// MachineID overrides /etc/machine-id.
	MachineID string
	// CPU (thousandths of a core) and Memory (bytes) override the machine's capacity.
	CPU, Memory int64
	// WireGuard says whether this machine has a WireGuard device. The setting is stored; nil keeps it.
	// Default: on, outside the network mode lan.
	WireGuard *bool
	// WireGuardPort is the UDP port of that device. Default: its last one, at first 51820, or a spare one if that is taken.
	WireGuardPort uint16
	// Router lets the machine forward traffic between its own networks, even if it was the peer that turned forwarding on.
	Router bool
	// Registries lists registries that are used without TLS.
	Registries []string
	// LogBudget is how many bytes this machine's log may take on each machine's disk before old step results
	// are compacted. Default: that of package peer.
	LogBudget int64
	// Version is the program's version, for the machine's status.
	Version string
	// ReleaseKey is the public key that signs releases, and Process the process that an upgrade replaces.
	ReleaseKey string
	Process    upgrade.Process
	// Ready, if set, is called once the peer answers commands.
	Ready func() error
	// Watchdog, if set, asks for a restart of the peer unless it is called again within the limit. 0 withdraws the request.
	Watchdog func(limit time.Duration) error
	// Shutdown, if set, returns how long the pods and the last copies of their volumes may take at the peer's end, or 0 if the pods
	// keep running.
	Shutdown func() time.Duration
	Logger   *slog.Logger // required
}

// shutdownLimit calls Shutdown, if that is set.
func (c Config) shutdownLimit() time.Duration {
	if c.Shutdown == nil {
		return 0
	}
	return c.Shutdown()
}

func (c Config) withDefaults() Config {
	c.Data = cmp.Or(c.Data, DefaultData)
	c.Socket = cmp.Or(c.Socket, DefaultSocket)
	c.Name = cmp.Or(c.Name, hostName())
	c.Cluster = cmp.Or(c.Cluster, "starling")
	c.Namespace = cmp.Or(c.Namespace, DefaultNamespace)
	c.MachineID = cmp.Or(c.MachineID, machineID())
	c.GossipPort = cmp.Or(c.GossipPort, gossip.DefaultGossipPort)
	c.StreamPort = cmp.Or(c.StreamPort, gossip.DefaultStreamPort)
	if !c.Bind.IsValid() {
		c.Bind = netip.IPv6Unspecified()
	}
	return c
}

func (c Config) validate() error {
	if c.Logger == nil {
		return errors.New("configure peer: Logger is required")
	}
	if os.Geteuid() != 0 {
		return api.Errorf(api.NoRoot, "a peer runs containers and configures networks, which needs root; run it with sudo, or install it with `sudo peer install`")
	}
	if !filepath.IsAbs(c.Data) || !filepath.IsAbs(c.Socket) {
		return api.Errorf(api.Invalid, "the data directory %q and the socket %q must be absolute paths", c.Data, c.Socket)
	}
	switch linux.Mode(c.Network) {
	case "", linux.Routed, linux.Lan, linux.Cloud:
	default:
		return api.Errorf(api.Invalid, "network %q: write %s, %s or %s", c.Network, linux.Routed, linux.Lan, linux.Cloud)
	}
	return identity.CheckName(c.Name)
}

func (c Config) home() home.Config {
	return home.Config{
		Data: c.Data, MachineID: c.MachineID, Logger: c.Logger, Name: c.Name, Cluster: c.Cluster, Network: c.Network, WireGuard: c.WireGuard,
	}
}

func (c Config) releases() upgrade.Releases { return upgrade.Releases{Data: c.Data, Key: c.ReleaseKey} }

func hostName() string {
	name, err := os.Hostname()
	if err != nil {
		return "machine"
	}
	name, _, _ = strings.Cut(strings.ToLower(name), ".")
	if identity.CheckName(name) != nil {
		return "machine"
	}
	return name
}

func machineID() string {
	raw, err := os.ReadFile("/etc/machine-id")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(raw))
}
