package host

import "context"

// Syncer keeps synchronous copies.
type Syncer interface {
	// Sync gives the first of some machines the copy of a volume, unless one of them has it. Without machines, a working copy stays.
	// It does not wait until the copy has caught up. The state is valid beside an error, and zero if it is unknown.
	Sync(ctx context.Context, v Volume, machines []string) (SyncState, error)
	// Prefetch makes another machine pull images.
	Prefetch(ctx context.Context, v Volume, machine string, images []string) error
}

// SyncState describes the copy of a synchronous volume.
type SyncState struct {
	Phase   string
	Partner string // the machine with the copy; empty if the home is alone
	// Size is that of the device, and Behind the part that the copy lacks, in bytes.
	Size, Behind int64
}

// The phases of a synchronous volume.
const (
	SyncInSync     = "in sync"
	SyncCatchingUp = "catching up"
	SyncAlone      = "alone"
)
