package host

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"starling.dev/starling/api"
)

// Volumes keeps the data of volumes on a machine's disk. All methods are idempotent.
type Volumes interface {
	VolumeHome
	VolumeCare
}

// VolumeHome decides who may write to a volume.
type VolumeHome interface {
	// Hold makes the data ready for pods, and returns the newest claim that the disk knows. That may name
	// another machine.
	Hold(context.Context, Volume, Hold) (Claim, error)
	// Close keeps pods from using the volume until the next Hold. It fails while one does.
	Close(ctx context.Context, volume api.Key, id string) error
	// Use returns the directory of a volume, which then stays on this machine. It fails unless the machine holds
	// exactly this version; see [Claim.Version].
	Use(ctx context.Context, podID string, volume api.Key, version string) (dir string, err error)
	// Release ends the pod's use of all directories except the given ones.
	Release(podID string, keep []string) error
}

// VolumeCare works on the volumes that a machine holds.
type VolumeCare interface {
	// Limit applies the volume's size. It fails if the volume is full.
	Limit(context.Context, Volume) error
	// Send brings another machine's copy up to date, and returns the newest claim.
	Send(context.Context, Volume, Send) (Claim, error)
	// Backup saves the data. It also gives the repository a key for the secret's password, if only an earlier one opens it.
	Backup(context.Context, Volume, Backup) (Saved, error)
}

// Volume describes a volume as the log has it.
type Volume struct {
	Key   api.Key
	ID    string
	Size  int64 // bytes; 0 means no limit
	Claim Claim
	// Live means that copies and backups read the files while pods change them.
	Live bool
	// Sync means that the spec asks for a synchronous copy.
	Sync bool `json:",omitempty"`
}

// Claim says which machine is the home of a volume. The newest claim counts. The zero value names no home.
type Claim struct {
	Machine string
	// Fence is the highest fencing number of the volume's lease.
	Fence int64
	// Term increases when the volume continues from other data, and Generation also when it moves.
	Term, Generation int64
	// Failovers is the number of terms that began with a failover, since the last one that a person has asked for.
	Failovers int64 `json:",omitempty"`
	// Change orders the claims of one generation.
	Change int64
	// Round is the number of the last round of a move, until the new home has confirmed it.
	Round int64
	// Leased means that pods run only while the home has the volume's lease.
	Leased bool
	// Note tells people from which data the generation began, unless that was the latest.
	Note string
	// Sync means that the data is on a replicated device, and that the voters decide which disk may continue.
	Sync bool `json:",omitempty"`
	// Losses has the failovers in the past of this data that may have dropped writes.
	Losses Losses `json:",omitempty"`
}

// Compare orders claims from old to new.
func (c Claim) Compare(d Claim) int {
	return cmp.Or(cmp.Compare(c.Fence, d.Fence), cmp.Compare(c.Term, d.Term), cmp.Compare(c.Generation, d.Generation),
		cmp.Compare(c.Machine, d.Machine), cmp.Compare(c.Change, d.Change))
}

// RequestedTerm returns the last term that began on request. A failover carries out no request.
func (c Claim) RequestedTerm() int64 { return c.Term - c.Failovers }

// Version identifies the data that a claim of a volume stands for. It is empty for the zero claim.
func (c Claim) Version(volumeID string) string {
	if c.Machine == "" {
		return ""
	}
	return fmt.Sprintf("%s:%d.%d@%s", volumeID, c.Term, c.Generation, c.Machine)
}

// Values of Hold.From, beside the names of data.
const (
	FromEmpty   = "empty"
	FromCopy    = "copy"
	FromDeleted = "deleted:" // followed by the ID of an earlier volume of this name
	// FromSnapshot is followed by the tag of a snapshot, and FromVersion by the version of a home that was set aside. Unlike the
	// name of its directory, neither denotes the data once pods have used it again.
	FromSnapshot = "snapshot:"
	FromVersion  = "version:"
)

// RetryTag ends the tag of a snapshot that was taken after an update which has never served, and may have migrated the data.
const RetryTag = "-retry"

// Hold holds the arguments of [VolumeHome.Hold].
type Hold struct {
	Machine string // this one
	// From names data on this machine that replaces the volume's. Optional.
	From string
	// Silent is since when the old home has been silent, in a failover.
	Silent time.Time
	// LastCopy says that the old home sent the copy after its pods had stopped, so that it has all writes.
	LastCopy bool
	// MaxLoss is how much older than Silent the copy may be.
	MaxLoss time.Duration
	// Fenced is a time at which the old home's lease had ended. Its pods may have written until then, long after it fell
	// silent. The disk sets it, since the same clock dates its copies.
	Fenced time.Time
	// Fence is the fencing number of the volume's lease, or 0 if it needs none.
	Fence int64
}

// Purpose is the reason why data is sent.
type Purpose int

// The purposes.
const (
	// SendCopy leaves a consistent copy.
	SendCopy Purpose = iota
	// SendAhead only saves time in the last round. The copy is unusable until then.
	SendAhead
	// SendLast makes the receiver the home. It fails if a pod uses the volume meanwhile.
	SendLast
)

// Send holds the arguments of [VolumeCare.Send].
type Send struct {
	To      string
	Purpose Purpose
	// Images are pulled by the receiver, so that pods start there at once.
	Images []string
	// Pods are the IDs of the pods that will move too. If it is not nil, no other pod may use the volume.
	Pods []string
	// Within lets the home skip the round while the copy is younger than this, if nothing has changed or rounds cost much.
	// It does not apply to a volume whose spec sets every.
	Within time.Duration `json:"-"`
}

// Backup holds the arguments of [VolumeCare.Backup].
type Backup struct {
	Repository string
	Secret     api.Key
	// Keep holds the numbers of snapshots to keep, by period: "daily". If it is empty, all are kept.
	Keep map[string]int64
	// Create permits creating the repository. With OpenOnly, no snapshot is made.
	Create, OpenOnly bool
	// Revoked has the IDs of the repository's keys to remove.
	Revoked []string
}

// Saved is the result of [VolumeCare.Backup].
type Saved struct {
	// Snapshot is the ID of the backup, if one was made.
	Snapshot string
	// Inherited is zero unless the repository was only opened, for the first time since the volume's deletion was undone. It is then
	// the time of the last backup from before, and Snapshot is its ID.
	Inherited time.Time
	// OtherKeys has the IDs of the repository's keys beside the one in use.
	OtherKeys []string
	// KeyFailure says why a key could not be added or removed, or is "". That prevents no backup.
	KeyFailure string
}
