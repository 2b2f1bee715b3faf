package kernel

import (
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
)

// CgroupRoot is where the kernel's cgroups are mounted.
const CgroupRoot = "/sys/fs/cgroup"

// HasMemoryCgroup reports whether the cgroups below root have the memory controller. Raspberry Pi OS boots without it.
func HasMemoryCgroup(root fs.FS) bool {
	controllers, _ := fs.ReadFile(root, "cgroup.controllers") // cgroup v1 has a directory for each instead
	_, err := fs.Stat(root, "memory/tasks")
	return err == nil || slices.Contains(strings.Fields(string(controllers)), "memory")
}

// MemoryForPods returns the memory for pods. Without an override, that is the machine's memory except for what the system and
// the peer need to respond.
func MemoryForPods(override int64) (int64, error) {
	if override > 0 {
		return override, nil
	}
	var kib int64
	info, err := os.ReadFile("/proc/meminfo") // with procfs, any odd line would keep the peer from starting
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

// AvailableMemoryShare returns the share of the machine's memory that is free, or is cache that the kernel can drop. It is 1 if unknown.
func AvailableMemoryShare() float64 {
	var total, free, available float64
	info, _ := os.ReadFile("/proc/meminfo") // then nothing is scanned
	_, err := fmt.Sscanf(string(info), "MemTotal: %g kB\nMemFree: %g kB\nMemAvailable: %g kB", &total, &free, &available)
	if err != nil {
		return 1
	}
	return available / total
}
