package workload

import (
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

// Alarm returns a time once it has come, and before that the zero time. As a derived field, it runs a step at that time.
func Alarm(c lifecycle.Cluster, at time.Time) time.Time {
	if !at.IsZero() && c.Now().Before(at) {
		c.WakeAt(at)
		return time.Time{}
	}
	return at
}

// Restore is the rollback with data for which no pod of a workload may run. It is zero if there is none.
type Restore struct {
	// Parts are the ID of the restore, and a volume that it waits for.
	Parts []string `path:"restoring"`
}

// RestoreOf returns the restore that a workload has to stop for.
func RestoreOf(o *lifecycle.Object, c lifecycle.Cluster) Restore {
	if !o.Fields.Has(volume.FieldRestore) { // a fast path
		return Restore{}
	}

	derived := api.Fields{}
	volume.DeriveRestore(o, c, derived)
	return codec.Decode[Restore](derived)
}

// Pending reports whether there is a restore.
func (r Restore) Pending() bool { return len(r.Parts) > 0 }

// Describe returns the ID by which a workload confirms that it has stopped, and a message for people.
func (r Restore) Describe() (id, message string) { return volume.Halts(codec.Encode(r)) }
