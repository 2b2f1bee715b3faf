package oci

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/containerd/cgroups/v3"
	continuity "github.com/containerd/continuity/fs"
	"github.com/containerd/errdefs"

	"starling.dev/starling/oci/imagestore"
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

func (u *Usage) read(cgroup string, withMemory bool) error {
	if cgroups.Mode() == cgroups.Unified {
		return u.readUnified(filepath.Join(cgroupRoot, cgroup), withMemory)
	}
	nanoseconds, err := number(filepath.Join(cgroupRoot, "cpuacct", cgroup, "cpuacct.usage"))
	if err != nil {
		return err
	}
	u.CPU = time.Duration(nanoseconds)
	if !withMemory {
		return nil
	}
	dir := filepath.Join(cgroupRoot, "memory", cgroup)
	return u.readMemory(filepath.Join(dir, "memory.usage_in_bytes"), filepath.Join(dir, "memory.stat"), "total_inactive_file")
}

func (u *Usage) readUnified(dir string, withMemory bool) error {
	microseconds, err := readCounter(filepath.Join(dir, "cpu.stat"), "usage_usec")
	if err != nil {
		return err
	}
	u.CPU = time.Duration(microseconds) * time.Microsecond
	if !withMemory {
		return nil
	}
	return u.readMemory(filepath.Join(dir, "memory.current"), filepath.Join(dir, "memory.stat"), "inactive_file")
}

func (u *Usage) readMemory(whole, stat, inactive string) error {
	used, err := number(whole)
	if err != nil {
		return err
	}
	reclaimable, err := readCounter(stat, inactive)
	if err != nil {
		return err
	}
	u.Memory = max(used-int64(reclaimable), 0)
	return nil
}

// number reads a file that contains a single number.
func number(path string) (int64, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
}
