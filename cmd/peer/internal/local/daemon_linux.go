package local

import (
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"strconv"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/daemon"
	"starling.dev/starling/feature/upgrade"
)

// daemonFlags are the flags that `up`, `join`, `install` and `leave --purge` share.
type daemonFlags struct {
	build     command.Build
	cfg       daemon.Config
	bind      string
	advertise string
	cpu       string
	memory    string
	logBudget string
	level     string
}

// addIdentity adds the flags that say which machine this is.
func (f *daemonFlags) addIdentity(c *cobra.Command) {
	c.Flags().StringVar(&f.cfg.Data, "data", daemon.DefaultData, "the peer's data directory")
	c.Flags().StringVar(&f.cfg.MachineID, "machine-id", "", "identity of the computer (default: /etc/machine-id)")
}

func (f *daemonFlags) addName(c *cobra.Command) {
	c.Flags().StringVar(&f.cfg.Name, "name", "", "the machine's name (default: the host's name)")
}

// addPlaces adds the flags that say where a peer keeps its things, for a command that doesn't run one.
func (f *daemonFlags) addPlaces(c *cobra.Command) {
	f.addIdentity(c)
	fl := c.Flags()
	fl.StringVar(&f.cfg.Socket, "listen-socket", daemon.DefaultSocket, "Unix socket that commands use")
	fl.StringVar(&f.cfg.ContainerdSocket, "containerd", "", "containerd's socket (default: the system's, or else that of a containerd that the peer starts)")
	fl.StringVar(&f.cfg.Namespace, "scope", "", "containerd namespace, and prefix of names on the machine; "+
		"a unit that peer install did not write then needs ProtectControlGroups=no (default starling)")
	fl.StringVar(&f.level, "log", "info", "minimum level of log messages: debug, info, warn, error")
}

func (f *daemonFlags) add(c *cobra.Command) {
	f.addPlaces(c)
	f.addName(c)
	fl := c.Flags()
	fl.StringVar(&f.bind, "bind", "", "address to listen on (default: all)")
	fl.Uint16Var(&f.cfg.GossipPort, "gossip-port", 0, "UDP port of membership (default 7946)")
	fl.Uint16Var(&f.cfg.StreamPort, "stream-port", 0, "TCP port of replication and the members' API (default 7947)")
	fl.StringVar(&f.advertise, "advertise", "", "address that the other machines use (default: the source address of connections to them)")
	fl.BoolVar(&f.cfg.SeparateShims, "separate-shims", false, "give each new container its own containerd shim, which takes more memory")
	fl.StringSliceVar(&f.cfg.Registries, "plain-registry", nil, "registry hosts that are accessed without TLS")
	fl.BoolFunc("wireguard", "encrypt pod traffic with WireGuard (remembered, also --wireguard=false; default: on)", func(s string) error {
		on, err := strconv.ParseBool(s)
		f.cfg.WireGuard = &on
		return err
	})
	fl.Uint16Var(&f.cfg.WireGuardPort, "wireguard-port", 0,
		"UDP port of WireGuard (remembered; default: 51820, or from 7948 on if another program has that)")
	fl.BoolVar(&f.cfg.Router, "router", false,
		"forward traffic between the machine's own networks (default: only if forwarding was on before)")
	fl.StringVar(&f.cpu, "cpu", "", "cores for pods (default: all)")
	fl.StringVar(&f.memory, "memory", "", "memory for pods (default: all but a fifth, or all but 1Gi if that is more)")
	fl.BoolVar(&f.cfg.NoStallKill, "no-stall-kill", false,
		"when the pods stall for lack of memory, wait for the kernel instead of killing the container furthest above its reservation")
	fl.StringVar(&f.logBudget, "log-budget", "", "compact old results of steps when this machine's own log is larger (default 16Mi)")
}

// config converts the flags to a configuration. It fails if one of them is invalid.
func (f *daemonFlags) config(errs io.Writer) (daemon.Config, error) {
	cfg := f.cfg
	cfg.Version, cfg.ReleaseKey, cfg.Process = f.build.Version, f.build.ReleaseKey, upgrade.Current()
	var err error
	if f.bind != "" {
		if cfg.Bind, err = netip.ParseAddr(f.bind); err != nil {
			return cfg, fmt.Errorf("--bind %q is not an IP address", f.bind)
		}
	}
	if f.advertise != "" {
		if cfg.Advertise, err = netip.ParseAddr(f.advertise); err != nil {
			return cfg, fmt.Errorf("--advertise %q is not an IP address", f.advertise)
		}
	}
	if f.cpu != "" {
		if cfg.CPU, err = api.ParseCPU(f.cpu); err != nil {
			return cfg, fmt.Errorf("--cpu: %w", err)
		}
	}
	if f.memory != "" {
		if cfg.Memory, err = api.ParseBytes(f.memory); err != nil {
			return cfg, fmt.Errorf("--memory: %w", err)
		}
	}
	if f.logBudget != "" {
		if cfg.LogBudget, err = api.ParseBytes(f.logBudget); err != nil {
			return cfg, fmt.Errorf("--log-budget: %w", err)
		}
	}
	var level slog.Level
	if err := level.UnmarshalText([]byte(f.level)); err != nil {
		return cfg, fmt.Errorf("--log %q: use debug, info, warn or error", f.level)
	}
	cfg.Logger = slog.New(slog.NewTextHandler(errs, &slog.HandlerOptions{Level: level}))
	return cfg, nil
}
