package oci

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/containerd/containerd/v2/contrib/seccomp"
	"github.com/containerd/containerd/v2/core/containers"
	"github.com/containerd/containerd/v2/pkg/oci"
	kernel "github.com/containerd/containerd/v2/pkg/seccomp"
	specs "github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"

	"starling.dev/starling/kinds/host"
)

// withConfinement returns the option that applies the isolation. It must follow those that add mounts and namespaces.
func withConfinement(i host.Isolation) oci.SpecOpts {
	options := []oci.SpecOpts{oci.WithDroppedCapabilities(capabilities([]string{"NET_RAW", "MKNOD", "AUDIT_WRITE"}))}
	when := func(wanted bool, more ...oci.SpecOpts) {
		if wanted {
			options = append(options, more...)
		}
	}
	when(slices.Contains(i.Drop, "ALL"), oci.WithCapabilities(nil))
	when(slices.Contains(i.Add, "ALL"), oci.WithAllCurrentCapabilities)
	options = append(options, oci.WithDroppedCapabilities(capabilities(i.Drop)), oci.WithAddedCapabilities(capabilities(i.Add)))
	options = append(options, withCgroupFiles, withSettings(i))
	when(i.Privileged, oci.WithPrivileged, oci.WithAllDevicesAllowed, oci.WithHostDevices)
	when(i.Privileged || i.Setuid, oci.WithNewPrivileges)
	when(i.ReadOnly, oci.WithRootFSReadonly())
	when(i.HostPID, oci.WithHostNamespace(specs.PIDNamespace))
	// containerd may run in another network namespace than the peer.
	if i.HostNetwork {
		options = append(options, oci.WithLinuxNamespace(specs.LinuxNamespace{Type: specs.NetworkNamespace, Path: fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), network().Fd())}))
	}
	for _, d := range i.Devices {
		options = append(options, oci.WithDevices(d.Source, d.Target, d.Access))
	}
	// The profile depends on the capabilities, so it comes last.
	when(kernel.IsEnabled() && !i.Privileged && !i.AnySyscall, seccomp.WithDefaultProfile(), withoutX32)
	return oci.Compose(options...)
}

// withoutX32 forbids the x32 calling convention, which distributions switch off. runc would compile the filter once more for it, at each
// start of a container and of a command in one.
func withoutX32(_ context.Context, _ oci.Client, _ *containers.Container, s *oci.Spec) error {
	filter := s.Linux.Seccomp
	filter.Architectures = slices.DeleteFunc(filter.Architectures, func(a specs.Arch) bool { return a == specs.ArchX32 })
	return nil
}

func capabilities(names []string) (list []string) {
	for _, name := range names {
		if name != "ALL" {
			list = append(list, "CAP_"+name)
		}
	}
	return list
}

// withCgroupFiles shows a container its own cgroup, read-only, where programs look for their limits. A container that
// mounts the machine's directory there keeps the machine's view.
func withCgroupFiles(_ context.Context, _ oci.Client, _ *containers.Container, s *oci.Spec) error {
	const dir = "/sys/fs/cgroup"
	if slices.ContainsFunc(s.Mounts, func(m specs.Mount) bool { return m.Type == "bind" && strings.HasPrefix(dir+"/", m.Destination+"/") }) {
		return nil
	}

	options := []string{"nosuid", "noexec", "nodev", "relatime", "ro"}
	s.Mounts = append(s.Mounts, specs.Mount{Type: "cgroup", Source: "cgroup", Destination: dir, Options: options})
	s.Linux.Namespaces = append(s.Linux.Namespaces, specs.LinuxNamespace{Type: specs.CgroupNamespace})
	return nil
}

func withSettings(i host.Isolation) oci.SpecOpts {
	return func(_ context.Context, _ oci.Client, _ *containers.Container, s *oci.Spec) error {
		// A tmpfs at /run would hide directories that images have there, such as /run/postgresql.
		s.Mounts = slices.DeleteFunc(s.Mounts, func(m specs.Mount) bool {
			_, replaced := i.Tmpfs[m.Destination]
			return replaced || (m.Type == "tmpfs" && m.Destination == "/run" && (!i.ReadOnly || i.DockerDefaults))
		})
		for _, path := range slices.Sorted(maps.Keys(i.Tmpfs)) {
			m := specs.Mount{Type: "tmpfs", Source: "tmpfs", Destination: path, Options: []string{"nosuid", "nodev", "mode=1777"}}
			if slices.ContainsFunc(i.TmpfsOptions[path], func(option string) bool { return strings.HasPrefix(option, "mode=") }) {
				m.Options = []string{"nosuid", "nodev"}
			}
			m.Options = append(m.Options, i.TmpfsOptions[path]...)
			if size := i.Tmpfs[path]; size > 0 {
				m.Options = append(m.Options, fmt.Sprint("size=", size))
			}
			s.Mounts = append(s.Mounts, m)
		}
		slices.SortStableFunc(s.Mounts, func(a, b specs.Mount) int {
			return strings.Count(a.Destination, "/") - strings.Count(b.Destination, "/")
		})
		limits := map[string][2]uint64{"nofile": openFiles(i.DockerDefaults)}
		maps.Copy(limits, i.Ulimits)
		s.Process.Rlimits = nil
		for _, name := range slices.Sorted(maps.Keys(limits)) {
			s.Process.Rlimits = append(s.Process.Rlimits, specs.POSIXRlimit{Type: "RLIMIT_" + strings.ToUpper(name), Soft: limits[name][0], Hard: limits[name][1]})
		}
		if s.Linux.Sysctl == nil {
			s.Linux.Sysctl = map[string]string{}
		}
		maps.Copy(s.Linux.Sysctl, i.Sysctls)
		return nil
	}
}

// openFiles returns the default limits of open files. The soft limit is the traditional 1,024, which select(2) needs,
// but in Docker it is the hard one.
// The hard limit is at most this process's own, because raising it takes a privilege that a machine may not have.
func openFiles(docker bool) [2]uint64 {
	soft, hard := uint64(1024), uint64(524_288)
	if docker {
		soft, hard = 1<<20, 1<<20
	}
	var own unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &own) == nil {
		hard = min(hard, own.Max)
	}
	return [2]uint64{min(soft, hard), hard}
}

// network returns the peer's network namespace, which stays open. /proc/self would not do, since the main thread
// may be visiting a pod. If the file is nil, the container fails to start.
var network = sync.OnceValue(func() *os.File {
	f, _ := os.Open("/proc/thread-self/ns/net")
	return f
})
