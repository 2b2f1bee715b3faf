package oci

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/containerd/cgroups/v3"
)

// Counters says how often a container has met its limits since its start. A controller that the kernel lacks leaves zeros.
type Counters struct {
	// OOMKills counts its processes that the kernel killed because memory ran out.
	OOMKills uint64
	// AtMemoryLimit says that it has reached its own limit. Otherwise the memory of all pods, or of the machine, ran out.
	AtMemoryLimit bool
	// Throttled is the total length of the scheduler's periods in which it used up its CPU quota.
	Throttled time.Duration
	// FailedForks counts the processes and threads that it could not start because of MaxProcesses.
	FailedForks             uint64
	Processes, MaxProcesses int64
	// Frozen says that its own cgroup is frozen. [Pause] freezes that of the pod, which does not count.
	Frozen bool
	// Unreclaimable is its memory in bytes that no file on a disk backs. Refaults counts the evicted pages that it had to read again.
	Unreclaimable, Refaults uint64
}

// Running identifies a running container by the values in its pod's status. Its methods only read files, and never call containerd.
type Running struct {
	// Namespace is the peer's namespace in containerd.
	Namespace, PodID, Container, ID string
	PID                             int
	// Reaper says that the first process is the peer's reaper, whose child is the program.
	Reaper bool
}

func (c Running) generation() uint64 {
	generation, _ := strconv.ParseUint(c.ID[strings.LastIndex(c.ID, "-")+1:], 10, 64) // see containerID; none has the generation 0
	return generation
}

func (c Running) cgroup() string {
	return record{PodID: c.PodID, Container: c.Container, Generation: c.generation()}.cgroup(c.Namespace)
}

// Counters reads the container's cgroup. It fails if the container has ended.
func (c Running) Counters() (Counters, error) {
	return readCounters(cgroupRoot, c.cgroup(), cgroups.Mode() == cgroups.Unified)
}

// OOMKills returns the container's [Counters.OOMKills] alone. It fails if the container has ended.
func (c Running) OOMKills() (uint64, error) { return oomKills(c.cgroup()) }

// Throttled returns the container's [Counters.Throttled] alone. It fails if the container has ended.
func (c Running) Throttled() (time.Duration, error) {
	return readThrottled(controlPath(cgroupRoot, c.cgroup(), "cpu.stat", cgroups.Mode() == cgroups.Unified))
}

// Freezes returns the freezes of the container's pod, like [Leases.Freezes].
func (c Running) Freezes() Freezes { return readFreezes(deadlineFile(c.Namespace, c.PodID)) }

func readThrottled(path string) (time.Duration, error) {
	periods, err := readCounter(path, "nr_throttled")
	return time.Duration(periods) * cpuPeriod * time.Microsecond, err
}

func readCounters(root, cgroup string, unified bool) (c Counters, err error) {
	path := func(file string) string { return controlPath(root, cgroup, file, unified) }
	value := func(file string) int64 {
		n, _ := number(path(file)) // "max" and a missing file count as 0
		return n
	}
	count := func(file, name string) uint64 {
		n, _ := readCounter(path(file), name)
		return n
	}

	c.FailedForks = count("pids.events", "max")
	c.Processes, c.MaxProcesses = value("pids.current"), value("pids.max")
	c.Throttled, _ = readThrottled(path("cpu.stat"))
	if unified {
		c.OOMKills = count("memory.events", "oom_kill")
		c.AtMemoryLimit = c.OOMKills > 0 && count("memory.events", "oom") > 0
		c.Frozen = value("cgroup.freeze") == 1
	} else {
		c.OOMKills = count("memory.oom_control", "oom_kill")
		c.AtMemoryLimit = c.OOMKills > 0 && value("memory.max_usage_in_bytes") >= value("memory.limit_in_bytes")/10*9
		c.Frozen = value("freezer.self_freezing") == 1
	}

	stat, _ := readKernelFile(path("memory.stat"))
	c.Unreclaimable = sumCounters(stat, "anon", "rss", "shmem")                     // v1 says rss for anon
	c.Refaults = sumCounters(stat, "workingset_refault_file", "workingset_refault") // the second before Linux 5.9

	// Last, so that the zeros of a cgroup that was removed meanwhile are not returned.
	if _, err := os.Stat(path("cpu.stat")); err != nil {
		return Counters{}, fmt.Errorf("read the container's cgroup: %w", err)
	}
	return c, nil
}

// sumCounters adds those of the named counters that a cgroup's file has.
func sumCounters(text string, names ...string) (sum uint64) {
	for _, name := range names {
		n, _ := counter(text, name)
		sum += n
	}
	return sum
}
