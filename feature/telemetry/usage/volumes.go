package usage

import (
	"maps"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/telemetry/history"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

// Volume is a volume whose home is this machine. Sizes are in bytes, and Size is 0 if it has none.
type Volume struct {
	Key        api.Key
	Used, Size int64
}

// VolumeSize returns the bytes that one version of a volume's data takes. It may take long.
type VolumeSize func(key api.Key, version string) (int64, error)

const (
	// A volume without a size is measured by visiting its files. The pause is restFactor times as long as that took, up to longestRest.
	restFactor  = 5000
	longestRest = 6 * time.Hour
)

// volumes measures the volumes in the background, since their disks may be slow or hang.
type volumes struct {
	size     VolumeSize
	measured func() // called when a volume has got its first figure
	worker   sync.Mutex

	mu   sync.Mutex // guards held
	held map[api.Key]heldVolume
}

type heldVolume struct {
	Volume
	version string
	known   bool // Used has been measured
	due     time.Time
}

// update takes the state of a volume, or nil for one that is gone. It reports whether the volume has come to this machine.
func (v *volumes) update(key api.Key, o *lifecycle.Object, machine string) (added bool) {
	v.mu.Lock()
	defer v.mu.Unlock()

	var state volume.State
	if o != nil && !o.Deleted {
		state = volume.Of(o)
	}
	if state.Claim.Machine != machine || !state.Held() {
		delete(v.held, key)
		return false
	}

	h, had := v.held[key]
	h.Key, h.Size, h.version = key, state.Size, state.Version()
	v.held[key] = h
	return !had
}

func (v *volumes) all() []heldVolume {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.Collect(maps.Values(v.held))
}

// list returns the volumes that have been measured.
func (v *volumes) list() (list []Volume) {
	for _, h := range v.all() {
		if h.known {
			list = append(list, h.Volume)
		}
	}
	return list
}

// start begins to measure the volumes that are due, unless that is still in progress.
func (v *volumes) start(now time.Time) {
	due := slices.DeleteFunc(v.all(), func(h heldVolume) bool { return now.Before(h.due) })
	if len(due) == 0 || !v.worker.TryLock() {
		return
	}

	go func() { // it is not awaited, since a call to a disk that hangs can't be interrupted
		defer v.worker.Unlock()
		for _, h := range due {
			v.measure(h)
		}
	}()
}

func (v *volumes) measure(h heldVolume) {
	began := time.Now()
	used, err := v.size(h.Key, h.version)
	rest := history.FineStep / 2
	if h.Size == 0 && err == nil {
		rest = max(rest, min(time.Since(began), longestRest/restFactor)*restFactor)
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	current, held := v.held[h.Key]
	if !held {
		return
	}
	current.Used, current.known, current.due = used, err == nil, time.Now().Add(rest) // the volume's status has the error
	v.held[h.Key] = current
	if current.known && !h.known {
		v.measured()
	}
}
