package oci

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"github.com/containerd/cgroups/v3"
	specs "github.com/opencontainers/runtime-spec/specs-go"

	"starling.dev/starling/kinds/host"
)

// cpuPeriod is the scheduler's accounting period in microseconds. It is the kernel's
// default.
const cpuPeriod = 100_000

// defaultProcesses limits the processes and threads of a container whose spec has no limit.
// It stops a fork bomb, and ordinary servers need less.
const defaultProcesses = 2048

// These values of oom_score_adj decide which processes the kernel kills first when memory
// runs out. Containers without a memory limit go first, the largest of them before the
// others. Then come those that reserve a part of their limit, and then those that reserve all
// of it. The machine's own services, with 0 or less, go last.
const (
	oomScoreUnlimited = 1000
	oomScoreBurstable = 750
	oomScoreLimited   = 500
)

func oomScore(spec host.ContainerSpec) int {
	if givenTo(spec).reservation().Memory < spec.Memory {
		return oomScoreBurstable
	}
	if spec.Memory > 0 {
		return oomScoreLimited
	}
	return oomScoreUnlimited
}

// resources converts a container's limits for the OCI runtime. The quota is the most that a
// container may use. The shares only inform its programs; see [cpuWeights]. runc translates both
// for cgroup v2. swap says whether the kernel can limit swap.
func resources(spec host.ContainerSpec, swap bool) *specs.LinuxResources {
	processes := cmp.Or(spec.Processes, defaultProcesses)
	r := &specs.LinuxResources{Pids: &specs.LinuxPids{Limit: &processes}}
	if spec.CPU > 0 {
		period := uint64(cpuPeriod)
		quota := max(spec.CPU*cpuPeriod/1000, 1000) // the kernel's minimum is 1 ms
		shares := uint64(max(spec.CPU*1024/1000, 2))
		r.CPU = &specs.LinuxCPU{Period: &period, Quota: &quota, Shares: &shares}
	}
	if spec.Memory > 0 {
		limit := spec.Memory
		r.Memory = &specs.LinuxMemory{Limit: &limit}
		if swap {
			// Memory and swap together have this limit, so the container gets no swap.
			r.Memory.Swap = &limit
		}
	}
	return r
}

// limitPods limits the memory of all pods together. At the limit the kernel ends one of
// their processes. Without it, it would first take the memory of the machine's own programs,
// and a small machine would hardly respond for minutes.
func (r *Runtime) limitPods() error {
	if r.cfg.Memory == 0 || r.cfg.NoMemoryCgroup {
		return nil
	}
	limit := filepath.Join(cgroupRoot, "memory", r.cfg.Namespace, "memory.limit_in_bytes")
	if cgroups.Mode() == cgroups.Unified {
		limit = filepath.Join(cgroupRoot, r.cfg.Namespace, "memory.max")
	}
	if err := os.WriteFile(limit, strconv.AppendInt(nil, r.cfg.Memory, 10), 0o600); err != nil {
		return fmt.Errorf("limit the memory of all pods: %w", err)
	}
	return nil
}

// canLimitSwap reports whether the kernel accounts for swap, even if the machine has none yet.
// runc returns an error if it does not.
func canLimitSwap() bool {
	if cgroups.Mode() != cgroups.Unified {
		_, err := os.Stat("/sys/fs/cgroup/memory/memory.memsw.limit_in_bytes")
		return err == nil
	}
	files, _ := filepath.Glob(filepath.Join(cgroupRoot, "*", "memory.swap.max")) // the root cgroup has no limits
	return len(files) > 0
}
