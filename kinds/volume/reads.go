package volume

import (
	"time"

	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

// This file has the fields that each step reads. It runs again whenever one of them changes. The paths are fixed; see package codec.

// derived are the reads that [derive] computes from other objects and from the time. Each part is embedded in the reads of the steps
// that need it, or selects steps.
type derived struct {
	newestClaim
	location
	move
	scheduleReads
	copyPlacement
	evacuation
	copyRound
	podImages
	sendRound
	runningPods
	backupSecret
	timelyReads
}

type newestClaim struct {
	// Claim is the newest of status.claims.
	Claim claim `path:"claim"`
}

// location is the result of a [transition].
type location struct {
	Next nextHome `path:"next"`
	// NextBelongs is true if the next home belongs to the cluster.
	NextBelongs bool `path:"member,always"`
	// Tried lists the machines that could not continue from their copies. Derived during a failover.
	Tried []string `path:"tried"`
}

// nextHome has the next task of the step hold, and its machine.
type nextHome struct {
	// Machine should hold the volume. It is always present, and "" if there is neither a claim nor a request.
	Machine codec.Optional[string] `path:"machine"`
	// From is the data on that machine that replaces the volume's, or ""; see [host.Hold].
	From string `path:"from,always"`
	// FromLastCopy is true if a failover continues from the last copy of a shutdown.
	FromLastCopy bool `path:"last"`

	// Awaited is the key of a workload that has yet to stop for a rollback with data. Abandoned is true if that has been replaced.
	Awaited   string `path:"awaits"`
	Abandoned bool   `path:"replaced"`
	// Expired is true if a rollback with data has lost its request.
	Expired bool `path:"lapsed"`

	// Mounted is true while the volume is being converted, and a pod has mounted volumes. It only runs the step hold again.
	Mounted bool `path:"mounted"`
	// KeepSync is true while turning sync on or off has to wait; see [postponesConversion].
	KeepSync bool `path:"postponed"`
}

func nextHomeAt(r Request) nextHome { return nextHome{Machine: codec.Some(r.Machine), From: r.From} }

func (n nextHome) machine() string { return n.Machine.Value }
func (n nextHome) fromCopy() bool  { return n.From == host.FromCopy }

type copyPlacement struct {
	// Spares is present if the volume should have copies. It lists the machines that may keep theirs, and then those that were full
	// or have refused one. It only runs the step spread again.
	Spares codec.Optional[[]string] `path:"spares"`
}

type evacuation struct {
	// Evacuated is the drained machine whose synchronous copy should move or is moving, or "".
	Evacuated string `path:"evacuated"`
}

// copyRound has the special terms of the next round of copies.
type copyRound struct {
	syncPartners
	// Unused is true until a pod of the volume is first ready. A copy from that time is early; see [portableCopies.Early].
	Unused bool `path:"unused"`
	// Shutdown names the data and the shutdown, once the home has stopped its pods for one. The round is the last one then.
	Shutdown string `path:"shutdown"`
}

type syncPartners struct {
	// Partners is present if the claim is synchronous. It lists the machines that may keep the copy, best first.
	Partners codec.Optional[[]string] `path:"partners"`
}

type podImages struct {
	// Images are those of the group's pods, which a machine fetches before the pods arrive.
	Images []string `path:"images,always"`
}

type sendRound struct {
	// Pods is present during a move, and has the IDs of the group's pods.
	Pods codec.Optional[[]string] `path:"pods"`
	// Setbacks grows with every third failure of the step transfer. That runs the step send again, and if it fails too, the pods return.
	Setbacks int64 `path:"setbacks,always"`
}

type runningPods struct {
	// Running has the keys of the volume's pods that have containers on its home.
	Running []string `path:"running,always"`
}

type backupSecret struct {
	// SecretVersion changes with the secret of the backups. It only runs the step again.
	SecretVersion string `path:"secret"`
}

// The values of [lifecycle.Step.If] for the steps that keep copies.
var (
	withCopies = codec.Paths[copyPlacement]()
	withSync   = codec.Paths[syncPartners]()
)

// The reads of the scheduler's steps.

type locateReads struct {
	// Claimed is the machine of the newest claim, or "".
	Claimed string `path:"claim.machine"`
	location
}

type scheduleReads struct {
	// Causes changes when the group may belong on another machine; see [group.causesToMove]. It only runs the step.
	Causes []string `path:"group,always"`
}

type spreadReads struct {
	Copies int64 `path:"spec.copies"`
	copyPlacement
	evacuation
}

// The reads of the steps on the home.

// onHome makes a step run again on a new home.
type onHome struct {
	Machine string `path:"status.machine"`
}

// diskReads describe the data on the home's disk.
type diskReads struct {
	onHome
	newestClaim
	Size     codec.Bytes          `path:"spec.size"`
	Snapshot codec.Optional[bool] `path:"spec.snapshot"`
}

func (r diskReads) volume(in lifecycle.Inputs) host.Volume {
	live := r.Snapshot.Present && !r.Snapshot.Value
	return host.Volume{Key: in.Key, ID: in.ID, Size: int64(r.Size), Live: live, Claim: r.Claim.parse()}
}

// dataReads also say how that data is copied.
type dataReads struct {
	diskReads
	Copies int64 `path:"spec.copies"`
	Sync   bool  `path:"spec.sync"`
}

func (r dataReads) volume(in lifecycle.Inputs) host.Volume {
	v := r.diskReads.volume(in)
	v.Sync = r.Sync
	return v
}

type holdReads struct {
	dataReads
	Next nextHome `path:"next"`
	// Silent is since when the old home has been silent, during a failover.
	Silent time.Time     `path:"status.silent"`
	OnLoss string        `path:"spec.onLoss"`
	Every  time.Duration `path:"spec.every"`
}

type copyReads struct {
	dataReads
	// Assigned are the machines that should have a copy.
	Assigned []string `path:"status.copies"`
	copyRound
	evacuation
}

type transferReads struct {
	dataReads
	Target string `path:"status.target"`
}

type sendReads struct {
	transferReads
	// Assigned are the machines that should have a copy.
	Assigned []string `path:"status.copies"`
	podImages
	sendRound
}

type vacateReads struct {
	onHome
	runningPods
}

type catchUpReads struct {
	onHome
	Sync syncStatus `path:"status.loops.volume.sync"`
}

type prefetchReads struct {
	dataReads
	// Partner is the machine with the synchronous copy.
	Partner string `path:"status.loops.volume.sync.machine"`
	podImages
}

// The reads of the steps for backups.

type backupReads struct {
	diskReads
	Settings fields.VolumeSpecBackup
	// Request counts the backups that people have asked for.
	Request int64 `path:"lifecycle.backup"`
	// Revoked is the value of [FieldRevoked].
	Revoked []string `path:"lifecycle.revoked"`
	backupSecret
}

type timelyReads struct {
	// Missed is when a backup was due, if that has not finished [Late] afterwards.
	Missed time.Time `path:"late"`
}
