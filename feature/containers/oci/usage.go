package oci

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/containerd/cgroups/v3"
	continuity "github.com/containerd/continuity/fs"
	"github.com/containerd/errdefs"

	"starling.dev/starling/feature/containers/imagestore"
)

// Usage is the resource usage of one running container.
type Usage struct {
	PodID, Namespace, Name, Container string
	// CPU is the total processor time of its processes so far.
	CPU time.Duration
	// Memory is the memory in bytes that the kernel can't reclaim at once: the total usage
	// without the inactive page cache. It is 0 if the kernel has no memory cgroup.
	Memory int64
	// GivenCPU (thousandths of a core) and GivenMemory (bytes) are its limits; 0 means no
	// limit.
	GivenCPU, GivenMemory int64
	// DiskRead and DiskWritten count its bytes from and to disks so far. They are 0 if the kernel doesn't tell.
	DiskRead, DiskWritten int64
}

// Usage returns the usage of all running containers. It skips those that end meanwhile.
func (r *Runtime) Usage(ctx context.Context) ([]Usage, error) {
	all, err := r.allRecords(r.in(ctx))
	if err != nil {
		return nil, r.explain(err)
	}
	var list []Usage
	for _, rec := range all {
		if rec.Phase != phaseRunning {
			continue
		}
		u := Usage{
			PodID: rec.PodID, Namespace: rec.PodNamespace, Name: rec.PodName, Container: rec.Container,
			GivenCPU: rec.Given.CPU, GivenMemory: rec.Given.Memory,
		}
		err := u.read(rec.cgroup(r.cfg.Namespace), !r.cfg.NoMemoryCgroup)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read what container %s of pod %s uses: %w", rec.Container, rec.PodName, err)
		}
		list = append(list, u)
	}
	return list, nil
}

// Layer is the size of the files that one running container has written outside its
// volumes.
type Layer struct {
	PodID, Namespace, Name, Container string
	// Files are those that a restart removes.
	Files
	// ImageVolumes are the files in the volumes that its image declares. A restart keeps them.
	ImageVolumes Files
}

// Files is the disk usage of some files.
type Files struct{ Bytes, Inodes int64 }

// Layers measures the files that the running containers have written to their own file
// systems, to their images' volumes, and to those in /etc that the containers of a pod share.
// It has to walk through all of them.
func (r *Runtime) Layers(ctx context.Context) ([]Layer, error) {
	ctx = r.in(ctx)
	all, err := r.allRecords(ctx)
	if err != nil {
		return nil, r.explain(err)
	}
	var list []Layer
	for _, rec := range all {
		if rec.Phase != phaseRunning {
			continue
		}
		use, err := r.client.SnapshotService(imagestore.Snapshotter).Usage(ctx, rec.ID)
		if errdefs.IsNotFound(err) {
			continue
		}
		if err != nil {
			return nil, r.explain(fmt.Errorf("measure what container %s of pod %s has written: %w", rec.Container, rec.PodName, err))
		}
		etc, err := DiskUse(ctx, r.etcDir(rec.PodID))
		if err != nil {
			return nil, fmt.Errorf("measure the files of pod %s in /etc: %w", rec.PodName, err)
		}
		kept, err := DiskUse(ctx, r.imageVolumesDir(rec.PodID, rec.Container))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("measure the image's volumes of pod %s: %w", rec.PodName, err)
		}
		own := Files{use.Size + etc.Bytes, use.Inodes + etc.Inodes}
		list = append(list, Layer{rec.PodID, rec.PodNamespace, rec.PodName, rec.Container, own, kept})
	}
	return list, nil
}

// DiskUse returns the disk space and inodes that a directory uses.
func DiskUse(ctx context.Context, dir string) (Files, error) {
	use, err := continuity.DiskUsage(ctx, dir)
	return Files{use.Size, use.Inodes}, err
}

func (u *Usage) read(cgroup string, withMemory bool) (err error) {
	u.DiskRead, u.DiskWritten = diskBytes(cgroup)
	if u.CPU, err = readCPU(cgroup); err != nil || !withMemory {
		return err
	}
	u.Memory, err = readMemory(cgroup)
	return err
}

// CPU returns the container's [Usage.CPU]. It fails if the container has ended.
func (c Running) CPU() (time.Duration, error) { return readCPU(c.cgroup()) }

// Memory returns the container's [Usage.Memory]. It fails if the container has ended, or the kernel has no memory cgroup.
func (c Running) Memory() (int64, error) { return readMemory(c.cgroup()) }

func readCPU(cgroup string) (time.Duration, error) {
	if cgroups.Mode() == cgroups.Unified {
		microseconds, err := readCounter(filepath.Join(cgroupRoot, cgroup, "cpu.stat"), "usage_usec")
		return time.Duration(microseconds) * time.Microsecond, err
	}
	nanoseconds, err := number(filepath.Join(cgroupRoot, "cpuacct", cgroup, "cpuacct.usage"))
	return time.Duration(nanoseconds), err
}

func readMemory(cgroup string) (int64, error) {
	dir, whole, inactive := filepath.Join(cgroupRoot, "memory", cgroup), "memory.usage_in_bytes", "total_inactive_file"
	if cgroups.Mode() == cgroups.Unified {
		dir, whole, inactive = filepath.Join(cgroupRoot, cgroup), "memory.current", "inactive_file"
	}

	used, err := number(filepath.Join(dir, whole))
	if err != nil {
		return 0, err
	}
	reclaimable, err := readCounter(filepath.Join(dir, "memory.stat"), inactive)
	if err != nil {
		return 0, err
	}
	return max(used-int64(reclaimable), 0), nil
}

func diskBytes(cgroup string) (read, written int64) {
	path := filepath.Join(cgroupRoot, "blkio", cgroup, "blkio.throttle.io_service_bytes")
	if cgroups.Mode() == cgroups.Unified {
		path = filepath.Join(cgroupRoot, cgroup, "io.stat")
	}
	text, _ := readKernelFile(path) // the controller may be missing
	return parseDiskBytes(text)
}

// parseDiskBytes reads lines such as "8:0 rbytes=1 wbytes=2" of cgroups v2, or "8:0 Read 1" of v1. It returns the figures of the
// busiest device, since the same bytes pass through each device of a stack, such as a loop device or LVM.
func parseDiskBytes(text string) (read, written int64) {
	words := strings.Fields(strings.ReplaceAll(text, "=", " "))
	for i := 1; i < len(words); i++ {
		n, _ := strconv.ParseInt(words[i], 10, 64)
		switch words[i-1] {
		case "rbytes", "Read":
			read = max(read, n)
		case "wbytes", "Write":
			written = max(written, n)
		}
	}
	return read, written
}

// number reads a file that contains a single number.
func number(path string) (int64, error) {
	text, err := readKernelFile(path)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(strings.TrimSpace(text), 10, 64)
}
