package oci

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/containerd/cgroups/v3"
)

const (
	// countedProcesses bounds the processes of a container whose descriptors are counted.
	countedProcesses = 32
	// listedDescriptors bounds the descriptors that are counted one by one.
	listedDescriptors = 1 << 16
)

// Descriptors is the number of files and sockets that a process has open, and its soft limit.
type Descriptors struct{ Open, Limit int64 }

// Descriptors returns those of the container's process that is nearest to its limit, or zero.
func (c Running) Descriptors() (fullest Descriptors) {
	for _, pid := range c.processes() {
		d := descriptorsOf(int(pid))
		if d.Limit > 0 && d.Open*fullest.Limit >= fullest.Open*d.Limit {
			fullest = d
		}
	}
	return fullest
}

// processes returns the first processes of the container.
func (c Running) processes() []uint32 {
	dir := filepath.Join(cgroupRoot, c.cgroup())
	if cgroups.Mode() != cgroups.Unified {
		dir = filepath.Join(cgroupRoot, "pids", c.cgroup())
	}

	text, _ := readKernelFile(filepath.Join(dir, "cgroup.procs")) // it may have ended
	pids := parseIDs(text)
	return pids[:min(len(pids), countedProcesses)]
}

// descriptorsOf returns zero for a process that has ended.
func descriptorsOf(pid int) (d Descriptors) {
	limits, _ := readKernelFile(fmt.Sprintf("/proc/%d/limits", pid))
	_, rest, _ := strings.Cut(limits, "Max open files")
	soft, _, _ := strings.Cut(strings.TrimSpace(rest), " ")
	d.Limit, _ = strconv.ParseInt(soft, 10, 64)

	path := fmt.Sprintf("/proc/%d/fd", pid)
	if info, err := os.Stat(path); err == nil && info.Size() > 0 { // from Linux 6.2 on, the size is the count
		d.Open = info.Size()
		return d
	}

	dir, err := os.Open(path)
	if err != nil {
		return Descriptors{}
	}
	defer dir.Close()

	names, _ := dir.Readdirnames(listedDescriptors)
	d.Open = int64(len(names))
	return d
}
