package lab

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/client"
	"starling.dev/starling/netstack/linux/lan"
)

// DataDir holds the data directories of labs.
const DataDir = "/var/lib/starling-lab"

// Config configures a lab. Name and Program are required.
type Config struct {
	Name string
	// Nodes is the number of machines. Only Up uses it.
	Nodes int
	// Members is how many of them, counted from the last, join with the rank member.
	Members int
	// Program is the path of the peer's program.
	Program string
	// CPU and Memory are what each machine offers to pods, for example "2" and "2Gi". The first value is for machine
	// 1, and the last one also applies to all further machines. Empty means everything that the computer has.
	CPU, Memory []string
	// Network is the cluster's network mode: "routed", "lan" or "cloud". Empty means the default.
	Network string
	// WireGuard makes the machines send their traffic through tunnels.
	WireGuard bool
	// Disk is the size in bytes of a file system that each machine gets for its data directory, at least
	// [MinDisk]. Zero means that they use the computer's, where a kill loses nothing and no disk can break.
	Disk int64
	// Places puts the machines into places on an internet, as in "rented,home:2,cloud" or [DefaultPlaces]. It overrides
	// Nodes, and turns WireGuard on. Empty means one LAN.
	Places string
	// Delay is the round trip between two places.
	Delay time.Duration
	// Progress is called with a description of each action. Optional.
	Progress func(format string, args ...any)
}

// Lab is a cluster on this computer.
type Lab struct {
	cfg   Config
	lan   *lan.LAN
	state state
}

// state is the content of the lab's file.
type state struct {
	Nodes       int
	Members     int `json:",omitempty"`
	CPU, Memory []string
	Network     string `json:",omitempty"`
	WireGuard   bool
	Disk        int64         `json:",omitempty"`
	Places      string        `json:",omitempty"`
	Delay       time.Duration `json:",omitempty"`
	Socket      string        // containerd's socket
}

// Open returns the lab with the configured name. If the lab doesn't exist yet, Up creates it.
func Open(cfg Config) (*Lab, error) {
	if cfg.Progress == nil {
		cfg.Progress = func(string, ...any) {}
	}
	l := &Lab{cfg: cfg}
	raw, err := os.ReadFile(l.file())
	switch {
	case errors.Is(err, fs.ErrNotExist):
		l.state = state{
			Nodes: cfg.Nodes, Members: cfg.Members, CPU: cfg.CPU, Memory: cfg.Memory, Network: cfg.Network,
			WireGuard: cfg.WireGuard || cfg.Places != "", Disk: cfg.Disk, Places: cfg.Places, Delay: cfg.Delay,
		}
	case errors.Is(err, fs.ErrPermission) && os.Geteuid() != 0:
		return nil, needsRoot()
	case err != nil:
		return nil, fmt.Errorf("read lab %s: %w", cfg.Name, err)
	default:
		if err := json.Unmarshal(raw, &l.state); err != nil {
			return nil, fmt.Errorf("read lab %s: %w", cfg.Name, err)
		}
	}
	l.lan, err = lan.New(lan.Config{Name: cfg.Name, Nodes: l.state.Nodes, Places: l.state.Places, Delay: l.state.Delay})
	if err != nil {
		return l, err
	}
	l.state.Nodes = len(l.lan.Nodes())
	return l, nil
}

// Exists reports whether the lab exists.
func (l *Lab) Exists() bool {
	_, err := os.Stat(l.file())
	return err == nil
}

// Nodes returns the number of machines.
func (l *Lab) Nodes() int { return l.state.Nodes }

func (l *Lab) dir() string  { return filepath.Join(DataDir, l.cfg.Name) }
func (l *Lab) file() string { return filepath.Join(l.dir(), "lab.json") }

func (l *Lab) nodeDir(n int) string { return filepath.Join(l.dir(), strconv.Itoa(n)) }

func (l *Lab) dataDir(n int) string { return filepath.Join(l.nodeDir(n), "data") }

// Socket returns the socket for commands of machine n.
func (l *Lab) Socket(n int) string { return client.LabSocket(l.cfg.Name, n) }

// Address returns the IPv4 address on the link of machine n. Machines in different homes may have the same.
func (l *Lab) Address(n int) netip.Addr { return l.lan.Node(n).IPv4.Addr() }

// AddressIPv6 returns the IPv6 address of machine n on the LAN. A machine in a place has none.
func (l *Lab) AddressIPv6(n int) netip.Addr { return l.lan.Node(n).IPv6.Addr() }

// Namespace returns the containerd namespace of machine n, which is also the prefix of the names that it uses.
func (l *Lab) Namespace(n int) string { return fmt.Sprintf("starling-%s-%d", l.cfg.Name, n) }

// Containerd returns the socket of the containerd that the machines share.
func (l *Lab) Containerd() string { return l.state.Socket }

// Name returns the name of machine n in the cluster.
func Name(n int) string { return "m" + strconv.Itoa(n) }

// Within runs f on a thread in the network namespace of machine n.
func (l *Lab) Within(n int, f func() error) error { return l.lan.Within(n, f) }

// Client returns a client for the peer of machine n.
func (l *Lab) Client(n int) apiv1connect.StarlingClient { return client.New(l.Socket(n)) }

func (l *Lab) save() error {
	raw, err := json.Marshal(l.state)
	if err != nil {
		return fmt.Errorf("save lab %s: %w", l.cfg.Name, err)
	}
	if err := os.MkdirAll(l.dir(), 0o700); err != nil {
		return fmt.Errorf("save lab %s: %w", l.cfg.Name, err)
	}
	return os.WriteFile(l.file(), raw, 0o600)
}

// Check fails if the lab has no machine n.
func (l *Lab) Check(n int) error {
	if !l.Exists() {
		return fmt.Errorf("lab %s does not exist; create it with `peer lab up --nodes 3`", l.cfg.Name)
	}
	if n < 1 || n > l.state.Nodes {
		return fmt.Errorf("lab %s has machines 1 to %d, not %d", l.cfg.Name, l.state.Nodes, n)
	}
	return nil
}

// Partition splits the machines into groups that can't reach each other.
func (l *Lab) Partition(groups [][]int) error { return l.lan.Partition(groups) }

// Heal ends all partitions.
func (l *Lab) Heal() error { return l.lan.Heal() }

// Loss makes every machine lose a percentage of the packets that it receives.
func (l *Lab) Loss(percent float64) error { return l.lan.Loss(percent) }
