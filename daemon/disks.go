package daemon

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/internal/wake"
	"starling.dev/starling/oci"
	"starling.dev/starling/peer/engine"
)

// runtimeLook is how often this machine checks its container runtime and its disks.
const runtimeLook = 3 * time.Second

// A disk is full when less than leastFree of its space or of its inodes is free. On a large disk, plentyFree
// bytes are enough. The disk takes pods again when twice as much is free.
const (
	leastFree  = 0.1
	plentyFree = 2 << 30
)

// room is the free and total space of a file system, in bytes and inodes.
type room struct{ free, size, freeInodes, inodes uint64 }

func roomIn(dir string) (room, error) {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return room{}, fmt.Errorf("read the free space of %s: %w", dir, err)
	}
	return room{s.Bavail * uint64(s.Bsize), s.Blocks * uint64(s.Bsize), s.Ffree, s.Files}, nil
}

// lacks returns the scarce resource: "space", "inodes" or "". A shortage ends only when twice the minimum is free.
func (r room) lacks(was bool) string {
	factor := 1.0
	if was {
		factor = 2
	}
	switch {
	case float64(r.free) < factor*min(leastFree*float64(r.size), plentyFree):
		return "space"
	case float64(r.freeInodes) < factor*leastFree*float64(r.inodes): // some file systems report no inodes
		return "inodes"
	}
	return ""
}

// part returns which part of the disk files take: of its inodes, if these are short, or else of its space.
func (r room) part(f oci.Files) float64 {
	if r.lacks(true) == "inodes" {
		return float64(f.Inodes) / float64(r.inodes)
	}
	return float64(f.Bytes) / float64(r.size)
}

// faults describes what keeps a machine from running more containers. An empty field means no fault.
type faults struct{ runtime, disk string }

// watchRuntime runs the runtime step again when the container runtime stops or resumes answering, and when a
// disk becomes full or has enough room again.
func (d *Daemon) watchRuntime(ctx context.Context) error {
	dirs, relieved := []string{d.cfg.Data}, time.Time{}
	for {
		known, found := d.facts.found(), faults{}
		if _, err := d.runtime.Version(ctx); err != nil {
			found.runtime = err.Error()
		} else if root, err := d.runtime.Images().Root(ctx); err == nil {
			dirs = []string{d.cfg.Data, root}
		}
		found.disk = d.lookAtDisks(ctx, dirs, known.disk)
		d.facts.faults.Store(&found)
		if (found.runtime == "") != (known.runtime == "") || found.disk != known.disk {
			d.core.Post(ctx, engine.Again{Key: d.selfKey(), Step: "runtime"})
		}
		if found.disk != "" && time.Since(relieved) >= relieveEvery {
			relieved = time.Now()
			d.relieve(ctx)
		}
		if !wake.After(ctx, runtimeLook) {
			return nil
		}
	}
}

const (
	// relieveEvery is the minimum time between two containers that are restarted because of a full disk.
	relieveEvery = time.Minute
	// hog is the fraction of a full disk that a container may have written outside of its volumes without being
	// restarted.
	hog = 0.1
)

// relieve restarts the container that has written most outside of its volumes to a full disk, if that exceeds
// hog. Any restart loses such files. Volumes are kept.
func (d *Daemon) relieve(ctx context.Context) {
	r, err := d.imageRoom(ctx)
	if err != nil || r.lacks(true) == "" {
		return
	}
	layers, err := d.runtime.Layers(ctx)
	if err != nil || len(layers) == 0 {
		return // fillers logs the error
	}
	most := slices.MaxFunc(layers, func(a, b oci.Layer) int { return cmp.Compare(r.part(a.Files), r.part(b.Files)) })
	if r.part(most.Files) < hog {
		return
	}
	key, spec, ok := d.podByID(ctx, most.PodID)
	if !ok || spec.String("spec.restart") == host.RestartNever {
		return
	}
	if err := d.runtime.Condemn(ctx, most.PodID, most.Container); err != nil {
		d.cfg.Logger.Warn("can't stop a container that fills the disk", "object", key, "error", err)
		return
	}
	message := fmt.Sprintf("container %s had written %s in %d files outside of its volumes when the disk was full; it is restarted without these files",
		most.Container, api.FormatBytes(most.Bytes>>20<<20), most.Inodes)
	d.core.Post(ctx, engine.Lost{Key: key, ID: most.PodID, Step: "container", At: time.Now(), Code: api.DiskFull, Message: message})
}

// lookAtDisks describes what is wrong with the disks of the directories, or returns "". The description stays
// the same while the fault lasts.
func (d *Daemon) lookAtDisks(ctx context.Context, dirs []string, known string) string {
	for _, dir := range dirs {
		r, err := roomIn(dir)
		if err != nil {
			d.cfg.Logger.Warn("can't check a disk", "error", err)
			continue
		}
		lack := r.lacks(known != "")
		if lack != "" && known != "" {
			return known
		}
		if lack != "" {
			return fmt.Sprintf("the disk of %s has almost no free %s%s", dir, lack, d.fillers(ctx, r))
		}
	}
	return ""
}

// measureFor bounds the search for what fills a disk.
const measureFor = 5 * time.Second

// filler is something of a pod that uses disk space.
type filler struct {
	what string // such as "data of volume/db"
	oci.Files
}

// fillers names the largest users of a full disk, at most three.
func (d *Daemon) fillers(ctx context.Context, r room) string {
	ctx, cancel := context.WithTimeout(ctx, measureFor)
	defer cancel()
	list := d.volumeUse(ctx)
	layers, err := d.runtime.Layers(ctx)
	if err != nil {
		d.cfg.Logger.Warn("can't measure what containers wrote", "error", err)
	}
	for _, l := range layers {
		key := api.Key{Kind: "Pod", Namespace: l.Namespace, Name: l.Name}
		list = append(list, filler{fmt.Sprintf("files that container %s of %s wrote outside of volumes", l.Container, key), l.Files})
		list = append(list, filler{fmt.Sprintf("files in the image's volumes of container %s of %s", l.Container, key), l.ImageVolumes})
	}
	slices.SortFunc(list, func(a, b filler) int { return cmp.Compare(r.part(b.Files), r.part(a.Files)) })
	var most []string
	for _, f := range list[:min(3, len(list))] {
		switch {
		case r.part(f.Files) < 0.01:
		case r.lacks(true) == "inodes":
			most = append(most, fmt.Sprintf("%s (%d files)", f.what, f.Inodes))
		default:
			most = append(most, fmt.Sprintf("%s (%s)", f.what, api.FormatBytes(f.Bytes>>20<<20)))
		}
	}
	if len(most) == 0 {
		return ""
	}
	return "; beside other programs' files, it holds the " + strings.Join(most, ", the ")
}

func (d *Daemon) volumeUse(ctx context.Context) (list []filler) {
	for key, dir := range d.volumes.Dirs() {
		if use, err := oci.DiskUse(ctx, dir); err == nil {
			list = append(list, filler{"data of " + key.String(), use})
		}
	}
	return list
}

// Runtime implements host.Facts.
func (f *facts) Runtime(ctx context.Context) (host.RuntimeFacts, error) {
	version, err := f.version(ctx)
	return host.RuntimeFacts{Version: version, Runtimes: oci.Runtimes(), Full: f.found().disk}, err
}

// found returns the latest faults.
func (f *facts) found() faults {
	if last := f.faults.Load(); last != nil {
		return *last
	}
	return faults{}
}
