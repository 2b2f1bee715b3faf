package record

import (
	"slices"
	"strings"
	"time"

	"starling.dev/starling/kinds/host"
)

// MarkSnapshot makes a snapshot of data that [Record.Add] has added, and that now has all files of a home at some time.
func (d *Data) MarkSnapshot(v host.Volume, tag string, at time.Time, bytes int64) {
	d.Volume, d.Role, d.Claim, d.Tag, d.Time, d.Bytes = v.ID, Snapshot, v.Claim, tag, at, bytes
}

// From returns the value of [host.Hold.From] that denotes the data as it is now, or "" if there is none.
func (d *Data) From() string {
	switch {
	case d.Role == Snapshot:
		return host.FromSnapshot + d.Tag
	case d.Role == Aside && d.Claim.Machine != "":
		return host.FromVersion + d.Claim.Version(d.Volume)
	}
	return ""
}

// MayHaveHistory reports whether the data may have been a home, and so have timed snapshots.
func (d *Data) MayHaveHistory() bool {
	return d.Role != Snapshot && d.Role != Replica && d.Volume != ""
}

// UpdateTag begins the tag of a snapshot that `peer update` or an automatic update has taken.
const UpdateTag = "update-"

// TimedTag begins the tag of a snapshot that a volume's history has got before a new image.
const TimedTag = "timed-"

// IsKeptSnapshot reports whether data counts among the snapshots that a volume keeps.
func (d *Data) IsKeptSnapshot() bool { return d.Role == Snapshot && !d.Discarded }

// Series returns [host.RetryTag], [UpdateTag], [TimedTag], or "" for a person's snapshot.
// A snapshot evicts only those of its series.
func (d *Data) Series() string {
	switch {
	case strings.HasSuffix(d.Tag, host.RetryTag):
		return host.RetryTag
	case strings.HasPrefix(d.Tag, UpdateTag):
		return UpdateTag
	case strings.HasPrefix(d.Tag, TimedTag):
		return TimedTag
	}
	return ""
}

// Newer counts the snapshots that were taken after one, in its series. It skips the newest until the log has recorded its [Data.From],
// so that a failed change evicts nothing.
func (r *Record) Newer(snapshot *Data, recorded string) int64 {
	later := slices.Clone(r.Data[slices.Index(r.Data, snapshot)+1:])
	later = slices.DeleteFunc(later, func(d *Data) bool { return !d.IsKeptSnapshot() || d.Series() != snapshot.Series() })
	if n := len(later); n > 0 && later[n-1].From() != recorded {
		return int64(n - 1)
	}
	return int64(len(later))
}

// NoteBeginning adds a time to Began.
func (d *Data) NoteBeginning(at time.Time) {
	const earlierKept = 15
	d.Began = append(d.Began[max(len(d.Began)-earlierKept, 0):], at)
}
