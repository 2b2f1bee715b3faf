package volume

import (
	"cmp"
	"strconv"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
)

// FieldSnapshot says where the data from before a change set is. That change set writes it, so the volume's history lists them all.
const FieldSnapshot = "lifecycle.snapshot"

// Snapshot is the value of [FieldSnapshot].
type Snapshot struct {
	// Request lets the volume continue from the data.
	Request
	// Time is when the data was current.
	Time time.Time
}

// Value returns the snapshot as the value of a field.
func (s Snapshot) Value() string {
	return api.List(s.Machine, s.From, strconv.FormatInt(s.Time.UnixMilli(), 10))
}

// ParseSnapshot is the inverse of [Snapshot.Value].
func ParseSnapshot(value string) (Snapshot, bool) {
	parts := api.Fields{"": value}.Strings("")
	if len(parts) != 3 || parts[1] == "" {
		return Snapshot{}, false
	}

	ms, err := strconv.ParseInt(parts[2], 10, 64)
	return Snapshot{Request{Machine: parts[0], From: parts[1]}, time.UnixMilli(ms)}, err == nil
}

// defaultHistory is how far back the timed snapshots go.
const defaultHistory = 7 * 24 * time.Hour

// History returns how far back the timed snapshots of a volume with these fields go. With 0, it has none.
func History(f api.Fields) time.Duration {
	if spec := fields.VolumeSpec(f); spec.HasHistory() {
		return spec.History()
	}
	return defaultHistory
}

// SnapshotPolicy says when a volume gets snapshots, and which ones are kept.
type SnapshotPolicy struct {
	// Always means that updates take one without being asked.
	Always bool
	// Keep limits their number on one machine, and MaxAge their age.
	Keep   int64
	MaxAge time.Duration
	// MaxAgeOfUpdates is for those that an update has taken. Unless the spec asks for them, they go no further back than the history.
	MaxAgeOfUpdates time.Duration
}

// Snapshots returns the policy of a volume with these fields.
func Snapshots(f api.Fields) SnapshotPolicy {
	spec := fields.VolumeSpec(f).Snapshots()
	p := SnapshotPolicy{Always: spec.Always(), Keep: cmp.Or(spec.Keep(), 3), MaxAge: cmp.Or(spec.MaxAge(), 7*24*time.Hour)}
	p.MaxAgeOfUpdates = p.MaxAge
	if !p.Always && spec.MaxAge() == 0 {
		p.MaxAgeOfUpdates = min(p.MaxAge, max(History(f), time.Hour))
	}
	return p
}
