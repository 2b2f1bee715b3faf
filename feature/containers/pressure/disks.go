package pressure

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// runtimeLook is how often this machine checks its container runtime and its disks.
const runtimeLook = 3 * time.Second

// rootLook is how often it asks for the runtime's directory, which only a restart of the runtime changes.
const rootLook = time.Minute

// A disk is full when less than leastFree of its space or of its inodes is free. On a large disk, plentyFree
// bytes are enough. The disk takes pods again when twice as much is free.
const (
	leastFree  = 0.1
	plentyFree = 2 << 30
)

// Room is the free and total space of a file system, in bytes and inodes.
type Room struct{ Free, Size, FreeInodes, Inodes uint64 }

// RoomIn returns the room on the disk of a directory.
func RoomIn(dir string) (Room, error) {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return Room{}, fmt.Errorf("read the free space of %s: %w", dir, err)
	}
	return Room{s.Bavail * uint64(s.Bsize), s.Blocks * uint64(s.Bsize), s.Ffree, s.Files}, nil
}

// ImageRoom returns the room on the disk that images are unpacked to.
func ImageRoom(ctx context.Context, images *imagestore.Store) (Room, error) {
	root, err := images.Root(ctx)
	if err != nil {
		return Room{}, err
	}
	return RoomIn(root)
}

// Lacks returns the scarce resource: "space", "inodes" or "". A shortage ends only when twice the minimum is free.
func (r Room) Lacks(was bool) string {
	factor := 1.0
	if was {
		factor = 2
	}
	switch {
	case float64(r.Free) < factor*min(leastFree*float64(r.Size), plentyFree):
		return "space"
	case float64(r.FreeInodes) < factor*leastFree*float64(r.Inodes): // some file systems report no inodes
		return "inodes"
	}
	return ""
}

// part returns which part of the disk files take: of its inodes, if these are short, or else of its space.
func (r Room) part(f oci.Files) float64 {
	if r.Lacks(true) == "inodes" {
		return float64(f.Inodes) / float64(r.Inodes)
	}
	return float64(f.Bytes) / float64(r.Size)
}

// Faults describes what keeps a machine from running more containers. An empty field means no fault.
type Faults struct{ Runtime, Disk string }

// Runtime is the part of the container runtime that a [Monitor] uses.
type Runtime interface {
	Version(ctx context.Context) (string, error)
	Layers(ctx context.Context) ([]oci.Layer, error)
	Condemn(ctx context.Context, podID, container string) error
}

// MonitorConfig configures a [Monitor].
type MonitorConfig struct {
	// Data is the peer's data directory.
	Data    string
	Core    *peer.Driver
	Runtime Runtime
	Images  *imagestore.Store
	// Self returns the key of this machine.
	Self func() api.Key
	// Pod returns the key and the fields of a pod, if the core knows it.
	Pod func(ctx context.Context, id string) (api.Key, api.Fields, bool)
	// Volumes returns the directories of the volumes on this machine.
	Volumes func() iter.Seq2[api.Key, string]
	// Reclaim deletes files that may go when the disk is short. It is called before each look at the disks.
	Reclaim func()
	Log     *slog.Logger
}

// Monitor watches the container runtime and the disks, and relieves a full disk.
type Monitor struct {
	cfg    MonitorConfig
	faults atomic.Pointer[Faults] // nil before the first check
	// changed has capacity 1. A token means that a fault has begun or ended.
	changed chan struct{}
}

// NewMonitor returns a monitor. It starts nothing.
func NewMonitor(cfg MonitorConfig) *Monitor {
	return &Monitor{cfg: cfg, changed: make(chan struct{}, 1)}
}

// Changed delivers a value after a fault has begun or ended. It is for one receiver.
func (m *Monitor) Changed() <-chan struct{} { return m.changed }

// Faults returns the latest faults.
func (m *Monitor) Faults() Faults {
	if last := m.faults.Load(); last != nil {
		return *last
	}
	return Faults{}
}

// Run runs the runtime step again when the container runtime stops or resumes answering, and when a
// disk becomes full or has enough room again.
func (m *Monitor) Run(ctx context.Context) error {
	dirs := []string{m.cfg.Data}
	var relieved, asked time.Time
	for {
		known, found := m.Faults(), Faults{}
		if _, err := m.cfg.Runtime.Version(ctx); err != nil {
			found.Runtime = err.Error()
		} else if len(dirs) == 1 || known.Runtime != "" || time.Since(asked) >= rootLook {
			if root, err := m.cfg.Images.Root(ctx); err == nil {
				dirs, asked = []string{m.cfg.Data, root}, time.Now()
			}
		}
		m.cfg.Reclaim()
		found.Disk = m.lookAtDisks(ctx, dirs, known.Disk)
		m.faults.Store(&found)
		if (found.Runtime == "") != (known.Runtime == "") || found.Disk != known.Disk {
			m.cfg.Core.Post(ctx, engine.Again{Key: m.cfg.Self(), Step: "runtime"})
			syncs.Signal(m.changed)
		}
		if found.Disk != "" && time.Since(relieved) >= relieveEvery {
			relieved = time.Now()
			m.relieve(ctx)
		}
		if !syncs.Tick(ctx, runtimeLook) {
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
func (m *Monitor) relieve(ctx context.Context) {
	r, err := ImageRoom(ctx, m.cfg.Images)
	if err != nil || r.Lacks(true) == "" {
		return
	}
	layers, err := m.cfg.Runtime.Layers(ctx)
	if err != nil || len(layers) == 0 {
		return // fillers logs the error
	}
	most := slices.MaxFunc(layers, func(a, b oci.Layer) int { return cmp.Compare(r.part(a.Files), r.part(b.Files)) })
	if r.part(most.Files) < hog {
		return
	}
	key, spec, ok := m.cfg.Pod(ctx, most.PodID)
	if !ok || spec.String("spec.restart") == host.RestartNever {
		return
	}
	if err := m.cfg.Runtime.Condemn(ctx, most.PodID, most.Container); err != nil {
		m.cfg.Log.Warn("can't stop a container that fills the disk", "object", key, "error", err)
		return
	}
	message := fmt.Sprintf("container %s had written %s in %d files outside of its volumes when the disk was full; it is restarted without these files",
		most.Container, api.FormatBytes(most.Bytes>>20<<20), most.Inodes)
	m.cfg.Core.Post(ctx, engine.Lost{Key: key, ID: most.PodID, Step: "container", At: time.Now(), Code: api.DiskFull, Message: message})
}

// lookAtDisks describes the problems of the disks of the directories, or returns "". The description stays
// the same while the fault lasts.
func (m *Monitor) lookAtDisks(ctx context.Context, dirs []string, known string) string {
	for _, dir := range dirs {
		r, err := RoomIn(dir)
		if err != nil {
			m.cfg.Log.Warn("can't check a disk", "error", err)
			continue
		}
		lack := r.Lacks(known != "")
		if lack != "" && known != "" {
			return known
		}
		if lack != "" {
			return fmt.Sprintf("the disk of %s has almost no free %s%s", dir, lack, m.fillers(ctx, r))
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
func (m *Monitor) fillers(ctx context.Context, r Room) string {
	ctx, cancel := context.WithTimeout(ctx, measureFor)
	defer cancel()
	list := m.volumeUse(ctx)
	layers, err := m.cfg.Runtime.Layers(ctx)
	if err != nil {
		m.cfg.Log.Warn("can't measure what containers wrote", "error", err)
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
		case r.Lacks(true) == "inodes":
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

func (m *Monitor) volumeUse(ctx context.Context) (list []filler) {
	for key, dir := range m.cfg.Volumes() {
		if use, err := oci.DiskUse(ctx, dir); err == nil {
			list = append(list, filler{"data of " + key.String(), use})
		}
	}
	return list
}
