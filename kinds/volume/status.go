package volume

import (
	"time"

	"starling.dev/starling/kinds/internal/codec"
)

// This file has the outputs of each step. The table in volume.go explains those that are meant for people.

// Outputs that only the kind uses, so that the table lacks them and they have no accessor. The structs below explain them.
const (
	fieldReplaced   = "status.loops." + loopScheduler + ".replaced"
	fieldConverting = "status.loops." + loopVolume + ".converting"
	fieldEarly      = "status.loops." + loopVolume + ".early"
	fieldFirst      = "status.loops." + loopVolume + ".first"
	fieldLast       = "status.loops." + loopVolume + ".last"
	fieldRefused    = "status.loops." + loopVolume + ".refused"
)

type locateStatus struct {
	// Machine has the data, or is taking over. A lost volume has Lost instead.
	Machine codec.Optional[string] `path:"status.machine"`
	Lost    codec.Optional[string] `path:"status.lost"`
	// Silent is present during a failover, and says since when the old home has been silent. Tried could not take over.
	Silent codec.Optional[time.Time] `path:"status.silent"`
	Tried  []string                  `path:"status.tried"`
}

type scheduleStatus struct {
	// Target should have the data.
	Target string `path:"status.target,always"`
}

type spreadStatus struct {
	// Assigned are the machines that should have a copy.
	Assigned []string `path:"status.copies,always"`
	// Replaced is the machine that had the synchronous copy, until its replacement is in sync.
	Replaced string `path:"status.loops.scheduler.replaced"`
}

// claimsStatus has the claim on one machine's disk, by that machine.
type claimsStatus struct {
	Claims map[string]claim `path:"status.claims"`
}

type holdStatus struct {
	claimsStatus
	Generation codec.Optional[int64] `path:"status.generation"`
	// Converting is true while the pods have to stop, so that sync can be turned on or off, or a directory be replaced.
	Converting bool `path:"status.loops.volume.converting"`
}

type copyStatus struct {
	portableCopies
	// First is when the first copy began that is not early.
	First time.Time `path:"status.loops.volume.first"`
	// Sync is stale unless the claim is synchronous.
	Sync syncStatus `path:"status.loops.volume.sync"`
	copyFailures
}

// portableCopies say which copies a failover may continue from, so they remain when the volume leaves a member. That may have written
// them in any form.
type portableCopies struct {
	// Copied lists the machines that have the newest copy.
	Copied codec.Raw `path:"status.copied"`
	// Early exists while the copies are from before a pod was first ready.
	Early codec.Raw `path:"status.loops.volume.early"`
	// Last lists the shutdown after which the home has tried to send a last copy, and then the machines that have got it.
	Last codec.Raw `path:"status.loops.volume.last"`
}

// syncStatus is the state of a synchronous copy.
type syncStatus struct {
	// State is a constant such as [host.SyncInSync].
	State string `path:"state"`
	// Machine has the copy, unless the volume is alone. Percent is its part of the blocks, while it catches up.
	Machine codec.Optional[string] `path:"machine"`
	Percent codec.Optional[int64]  `path:"percent"`
}

// copyFailures remember the machines that could not take a copy.
type copyFailures struct {
	// Full had no room.
	Full []string `path:"status.fullForCopy"`
	// Refused could not take the synchronous copy of a drained machine.
	Refused []string `path:"status.loops.volume.refused"`
	// FailingSince is since when the attempts to give one machine that copy have failed.
	FailingSince time.Time `path:"status.loops.volume.failing"`
	// Drops counts how often that machine has lost its connection while it was catching up.
	Drops int64 `path:"status.loops.volume.drops"`
}

type sendStatus struct {
	// Sent has the target and the version of the data, once only the last round remains.
	Sent []string `path:"status.sent"`
	// Full are the machines that had no room.
	Full []string `path:"status.fullForMove"`
}

type backupStatus struct {
	Backup lastBackup `path:"status.backup"`
	Keys
}

type lastBackup struct {
	// Repository was first used at the time Opened.
	Repository string    `path:"repository"`
	Opened     time.Time `path:"opened"`
	// Time is when the last successful backup began, and Snapshot is its ID.
	Time     time.Time              `path:"time"`
	Snapshot codec.Optional[string] `path:"snapshot"`
	// Request is the value of [backupReads.Request] that has been served.
	Request int64 `path:"request,always"`
}
