package host

import "time"

// Exit reports that a container exited by itself.
type Exit struct {
	PodID, Container string
	Code             uint32
	// Lost is true if nothing saw it end, because its machine went down or its containerd shim was
	// killed. Code means nothing then.
	Lost bool
	OOM  bool
	// Memory is its memory limit in bytes, or 0.
	Memory int64
	// OverDisk is true if it was killed because its files outside of mounts exceeded their limit.
	OverDisk bool
	// Unleased is true if the guard killed the container because the pod's lease had ended.
	Unleased bool
	// Worked is true if [Worked] holds for this run.
	Worked bool
	At     time.Time
	// LastLines are the last lines of its output, at most 20.
	LastLines []string
}

// minWork is how long a run must last to count as work. A server that moves to the background exits sooner.
const minWork = 5 * time.Second

// Worked reports whether a run of a container has ended with 0 after real work. Its restart is no failure, and is not counted.
func Worked(code uint32, started, ended time.Time) bool {
	return code == 0 && !started.IsZero() && ended.Sub(started) >= minWork
}
