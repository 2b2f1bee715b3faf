package host

import (
	"cmp"
	"context"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// Leases stores the leases that the core reports, and stops containers whose lease has ended, even
// if this program is dead.
type Leases interface {
	// Hold returns the pod's lease if it is held, and guards it: the pod's containers are killed
	// when it ends. Hold waits briefly for a lease that is not held yet. If it returns a
	// *lifecycle.Error, the message says what is missing.
	Hold(ctx context.Context, podID string) (Lease, error)
	// Await is like Hold, for the lease of a volume or a ticket. It guards nothing.
	Await(ctx context.Context, id string) (Lease, error)
	// Tell updates the state of a lease. It must not block.
	Tell(Lease)
	// Drop removes the guard of a pod that needs no lease or no longer runs. It is idempotent.
	Drop(podID string) error
}

// Lease is the right of a pod, or of the pods of a volume, to run on this machine.
type Lease struct {
	ID   string // of the pod or volume
	Held bool
	// Fence is the fencing number. It grows with each holder.
	Fence uint64
	// Tenure stays the same for as long as this boot of this computer has had the lease alone, also if the lease ran out
	// meanwhile. Zero means that this is not known.
	Tenure uint64
	// Until is the reading of CLOCK_BOOTTIME after which no container of the pod may run.
	Until time.Duration
	// Taken means that the voters have answered a request for a ticket, and another start has it.
	Taken bool
	// Why says what is missing while the lease is not held.
	Why string
}

// LongestFreeze is for how long a guard keeps a pod frozen whose lease has run out. If the lease returns in that time with the same
// [Lease.Tenure], the pod thaws. Otherwise it is killed.
const LongestFreeze = 15 * time.Second

// NotHeld returns the error of a step that waits for its pod's lease.
func NotHeld(l Lease) error {
	why := l.Why
	why = cmp.Or(why, "the voters have not answered yet")
	return &lifecycle.Error{Code: api.NoMajority, Message: "waits for its lease: " + why, Wait: true}
}
