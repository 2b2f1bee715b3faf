package daemon

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"runtime"
	"strings"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"starling.dev/starling/daemon/internal/pressure"
	"starling.dev/starling/host"
	"starling.dev/starling/kinds/alert"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/oci"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/replica"
)

// machineHost gives steps access to this machine.
type machineHost struct {
	provider
	host.Certifier
	alert.Sender
	images     host.Images
	containers host.Containers
	network    host.Network
	volumes    host.Volumes
	facts      *facts
	programs   host.LoopCaller
	leases     *oci.Leases
	tunnels    tunnels
	shares     host.Shares
}

func (h *machineHost) Images() host.Images          { return h.images }
func (h *machineHost) Containers() host.Containers  { return h.containers }
func (h *machineHost) Network() host.Network        { return h.network }
func (h *machineHost) Volumes() host.Volumes        { return h.volumes }
func (h *machineHost) Shares() host.Shares          { return h.shares }
func (h *machineHost) Facts() host.Facts            { return h.facts }
func (h *machineHost) Leases() host.Leases          { return h.leases }
func (h *machineHost) Tunnels() host.Tunnels        { return h.tunnels }
func (h *machineHost) CustomLoops() host.LoopCaller { return h.programs }

// facts reports the properties of this machine.
type facts struct {
	cfg          Config
	cluster, own netip.Prefix
	version      func(context.Context) (string, error) // returns the container runtime's version
	upgrade      func() host.Upgrade
	// address is where others reach this machine. It may change.
	address atomic.Pointer[netip.Addr]
	// delegated says that the cluster's network mode is cloud.
	delegated bool
	// lan returns the LAN's prefix. It is nil unless the cluster's network mode is lan.
	lan func() (netip.Prefix, error)
	// networks returns the machine's IPv4 networks. Optional.
	networks func() ([]netip.Prefix, error)
	// lanKnown is the LAN's prefix in the last inventory.
	lanKnown atomic.Pointer[netip.Prefix]
	// listening names the programs on ports that pods want, by port.
	listening atomic.Pointer[map[uint16]string]
	// shutdown is nil until the machine goes down.
	shutdown atomic.Pointer[host.Shutdown]
	// faults returns the latest faults of the container runtime and the disks.
	faults func() pressure.Faults
}

func (f *facts) OwnPrefix() netip.Prefix { return f.own }

// Probe returns the machine's inventory.
func (f *facts) Probe(context.Context) (host.MachineFacts, error) {
	m := host.MachineFacts{
		CPU: f.cfg.CPU, OS: osName(), Architecture: runtime.GOARCH,
		Version: f.cfg.Version, Level: int(replica.Level()), Upgrade: f.upgrade(),
	}
	if a := f.address.Load(); a != nil {
		m.Address = a.String()
	}
	if f.lan != nil {
		var err error
		if m.LAN, err = f.lan(); err != nil {
			return m, err
		}
		f.lanKnown.Store(&m.LAN)
	}
	if f.networks != nil {
		var err error
		if m.IPv4Networks, err = f.networks(); err != nil {
			return m, err
		}
	}
	if s := f.shutdown.Load(); s != nil {
		m.Shutdown = *s
	}
	m.Delegated = f.delegated
	m.NoMemoryCgroup = !hasMemoryCgroup(os.DirFS(cgroupRoot))
	if l := f.listening.Load(); l != nil {
		m.Listening = *l
	}
	if m.CPU == 0 {
		m.CPU = int64(runtime.NumCPU()) * 1000
	}
	var err error
	if m.Memory, err = podMemory(f.cfg); err != nil {
		return m, err
	}
	var u unix.Utsname
	if err := unix.Uname(&u); err != nil {
		return m, fmt.Errorf("read the kernel's version: %w", err)
	}
	m.Kernel = unix.ByteSliceToString(u.Release[:])
	return m, nil
}

// podMemory returns the memory for pods. By default that is the machine's memory except for what the system and
// the peer need to respond.
func podMemory(cfg Config) (int64, error) {
	if cfg.Memory > 0 {
		return cfg.Memory, nil
	}
	var kib int64
	info, err := os.ReadFile("/proc/meminfo")
	if err == nil {
		_, err = fmt.Sscanf(string(info), "MemTotal: %d kB", &kib)
	}
	if err != nil {
		return 0, fmt.Errorf("read the machine's memory from /proc/meminfo: %w", err)
	}
	total := kib << 10
	return total - systemMemory(total), nil
}

// systemMemory returns how much of a machine's memory pods can't use: a fifth, but at least 384 MiB and at most
// 1 GiB. Debian with containerd and the peer works with 300 MiB. With less, the kernel reads their programs from
// the disk again and again, and the machine hangs before it ends a pod.
func systemMemory(total int64) int64 {
	return min(max(total/5, 384<<20), 1<<30, total/2)
}

// osName returns the system's display name from os-release(5).
func osName() string {
	raw, err := os.ReadFile("/etc/os-release")
	if err != nil {
		return runtime.GOOS
	}
	for line := range strings.Lines(string(raw)) {
		if value, ok := strings.CutPrefix(strings.TrimSpace(line), "PRETTY_NAME="); ok {
			return strings.Trim(value, `"`)
		}
	}
	return runtime.GOOS
}

// Passes implements host.Inspector.
func (h *machineHost) Passes(ctx context.Context, podID, container, generation string) bool {
	if !h.d.sleeper.State(podID).Runs(false) {
		return false // the last report is from before the pod slept
	}

	var last pod.Health
	return h.d.core.Query(ctx, func(c *peer.Core) { last, _ = c.Cluster(nil).(pod.Prober).Health(podID, container) }) == nil && last.Generation == generation && last.Ready
}

// Declared implements host.Inspector.
func (h *machineHost) Declared(ctx context.Context, id string) (host.Declared, error) {
	return h.d.runtime.Declared(ctx, id)
}

// Runtime implements host.Facts.
func (f *facts) Runtime(ctx context.Context) (host.RuntimeFacts, error) {
	version, err := f.version(ctx)
	return host.RuntimeFacts{Version: version, Runtimes: oci.Runtimes(), Full: f.faults().Disk}, err
}
