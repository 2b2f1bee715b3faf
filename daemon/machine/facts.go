package machine

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"runtime"
	"strings"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/containers/kernel"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/containers/pressure"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/peer/replica"
)

// Facts reports the properties of this machine. It implements host.Facts.
type Facts struct {
	CPU, Memory  int64  // override the machine's capacity, unless they are 0
	Version      string // of the program
	Cluster, Own netip.Prefix
	// Delegated says that the cluster's network mode is cloud.
	Delegated bool
	// CDIDirs are the directories with the machine's CDI files.
	CDIDirs []string

	// LAN returns the LAN's prefix. It is nil unless the cluster's network mode is lan.
	LAN func() (netip.Prefix, error)
	// Networks returns the machine's IPv4 networks. Optional.
	Networks func() ([]netip.Prefix, error)
	// Entrance returns how visitors reach the machine.
	Entrance func() Entrance
	// CheckSync fails if the machine can't keep synchronous volumes.
	CheckSync func() error
	// CheckFloor fails if the machine must not report; see [Floor.Check].
	CheckFloor func(context.Context) error
	// Exempt keeps the earlier defaults for what exists. It must succeed before the machine reports its feature level.
	Exempt func(context.Context) error
	// Faults returns the latest faults of the container runtime and the disks.
	Faults         func() pressure.Faults
	RuntimeVersion func(context.Context) (string, error)
	Upgrade        func() host.Upgrade

	// Address is where others reach this machine. It may change.
	Address atomic.Pointer[netip.Addr]
	// Shutdown is nil until the machine goes down.
	Shutdown atomic.Pointer[host.Shutdown]
	// lanKnown is the LAN's prefix in the last inventory.
	lanKnown atomic.Pointer[netip.Prefix]
	// entranceKnown is the entrance in the last inventory.
	entranceKnown atomic.Pointer[Entrance]
	// devicesKnown has the devices in the last inventory.
	devicesKnown atomic.Pointer[deviceList]
	// listening names the programs on ports that pods want, by port.
	listening atomic.Pointer[map[uint16]string]
	// poolAddresses are those that the machine answers for, sorted.
	poolAddresses atomic.Pointer[[]netip.Addr]
}

// Entrance says how visitors reach a machine. See PublicAddresses and the following fields of [host.MachineFacts].
type Entrance struct {
	Own        []netip.Addr
	Seen       *netip.Addr
	LackedPort *int64
}

// PodPrefix returns the prefix in which the cluster's pods have their addresses.
func (f *Facts) PodPrefix() netip.Prefix {
	if lan := f.lanKnown.Load(); lan != nil {
		return *lan
	}
	return f.Cluster
}

// OwnPrefix returns the prefix of this machine's pods.
func (f *Facts) OwnPrefix() netip.Prefix { return f.Own }

// Probe returns the machine's inventory.
func (f *Facts) Probe(ctx context.Context) (host.MachineFacts, error) {
	if err := f.CheckFloor(ctx); err != nil {
		return host.MachineFacts{}, err
	}
	if err := f.Exempt(ctx); err != nil {
		return host.MachineFacts{}, err
	}

	m := host.MachineFacts{
		CPU: f.CPU, OS: osName(), Architecture: runtime.GOARCH,
		Version: f.Version, Level: int(replica.Level()), Upgrade: f.Upgrade(),
	}
	if a := f.Address.Load(); a != nil {
		m.Address = a.String()
	}
	if f.LAN != nil {
		var err error
		if m.LAN, err = f.LAN(); err != nil {
			return m, err
		}
		f.lanKnown.Store(&m.LAN)
	}
	if f.Networks != nil {
		var err error
		if m.IPv4Networks, err = f.Networks(); err != nil {
			return m, err
		}
	}
	if s := f.Shutdown.Load(); s != nil {
		m.Shutdown = *s
	}

	e := f.Entrance()
	f.entranceKnown.Store(&e)
	m.PublicAddresses, m.SeenAddress, m.LackedSitePort = e.Own, e.Seen, e.LackedPort

	found := f.listDevices()
	f.devicesKnown.Store(found)
	m.CDI, m.Devices, m.NoSync = found.cdi, found.nodes, found.noSync

	m.Delegated = f.Delegated
	m.NoMemoryCgroup = !kernel.HasMemoryCgroup(os.DirFS(kernel.CgroupRoot))
	if list := f.poolAddresses.Load(); list != nil {
		m.PoolAddresses = *list
	}
	if l := f.listening.Load(); l != nil {
		m.Listening = *l
	}
	if m.CPU == 0 {
		m.CPU = int64(runtime.NumCPU()) * 1000
	}
	var err error
	if m.Memory, err = kernel.MemoryForPods(f.Memory); err != nil {
		return m, err
	}
	var u unix.Utsname
	if err := unix.Uname(&u); err != nil {
		return m, fmt.Errorf("read the kernel's version: %w", err)
	}
	m.Kernel = unix.ByteSliceToString(u.Release[:])
	return m, nil
}

// Runtime implements host.Facts.
func (f *Facts) Runtime(ctx context.Context) (host.RuntimeFacts, error) {
	version, err := f.RuntimeVersion(ctx)
	return host.RuntimeFacts{Version: version, Runtimes: oci.Runtimes(), Full: f.Faults().Disk}, err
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
