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
	// Stalled is true, with OOM, if it was killed because the machine's pods stalled, and it was furthest above its reservation.
	Stalled bool
	// Memory is its memory limit in bytes, or 0.
	Memory int64
	// OverDisk is true if it was killed because its files outside of mounts exceeded their limit.
	OverDisk bool
	// Unleased is true if the guard killed the container because the pod's lease had ended.
	Unleased bool
	// Worked is true if it has exited with 0 after real work, which is no failure.
	Worked bool
	// Started and At are the start and the end of its run. Started is zero if it is unknown.
	Started, At time.Time
	// LastLines are the last lines of its output, at most 20.
	LastLines []string
}

// Values of ContainerSpec.Restart.
const (
	RestartAlways    = "always"
	RestartOnFailure = "on-failure"
	RestartNever     = "never"
	// RestartOnInterruption starts a container again only if it went down with its machine, or was killed at the end of its lease.
	RestartOnInterruption = "on-interruption"
)
