package pod

import (
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/internal/workload"
	"starling.dev/starling/lifecycle"
)

// derived are the fields that [derive] computes from a pod, other objects and the time. A step embeds the groups that it reads.
// The paths are fixed; see package codec. A [codec.Raw] is a copy of another field, byte for byte.
type derived struct {
	forSchedule
	forAdmit
	forAddress
	forImage
	forStorage
	forImageVolumes
	forContainer
	forReady

	completion
	pinnedValues
	referringWords
	// Restore also covers the conversion of a volume to or from sync, for which the pod stops in the same way.
	workload.Restore

	// HasShares is true if the pod mounts a share. It is only the condition of the step shares.
	HasShares bool `path:"sharing"`
	// Ended is [lifecycle.FieldEnded], for the engine. It is true if the pod is placed and [Finished].
	Ended bool `path:"ended"`
}

// derivedOf returns one group of the derived fields of a pod that has been evaluated.
func derivedOf[T any](o *lifecycle.Object) T { return codec.Decode[T](o.Derived) }

// forSchedule says whether a pod can stay on its machine, and where it has to go.
type forSchedule struct {
	// Standing is the state of the pod's machine, a constant such as [StandingGood]. It is "" while the pod has none.
	Standing string `path:"machine.standing"`
	// Home is zero for a pod without volumes.
	Home volumesHome `path:"home"`
	// UnmetDevices has the paths of the pod's devices while it has no machine with all of them. The scheduler reads it instead of the
	// spec's field, which older peers know but don't read: they would disagree on whether a running pod is placed.
	UnmetDevices []string `path:"unmetDevices"`
}

// volumesHome is where a pod's volumes need it to be. At most one of the fields is set.
type volumesHome struct {
	// Machine has, or is to get, all of the volumes. Its name is "" while they are bound for different ones.
	Machine codec.Optional[codec.Raw] `path:"machine"`
	// Missing says which volume does not exist, or belongs to another object.
	Missing string `path:"missing"`
}

// forAdmit has the resources of the pod's machine.
type forAdmit struct {
	Capacity capacity `path:"machine.capacity"`
	// Listening names the programs of the machine that listen on host ports of the pod, by port.
	Listening map[int]codec.Raw `path:"machine.listening"`
}

// capacity is a machine's resources, less those that it keeps for itself. They are absent while the machine has no object.
type capacity struct {
	CPU    codec.Optional[codec.CPU]   `path:"cpu"`
	Memory codec.Optional[codec.Bytes] `path:"memory"`
}

// forAddress says where the pod's address comes from.
type forAddress struct {
	// Prefix is that of the LAN in mode lan, and otherwise the machine's own.
	Prefix codec.Raw `path:"machine.prefix"`
	// Delegated is true in mode cloud. Only then is there Allocated, the address that the custom loop "cloud" has given the pod.
	Delegated codec.Raw `path:"machine.delegated"`
	Allocated codec.Raw `path:"machine.allocated"`
}

// forImage overrides the lookup of tags.
type forImage struct {
	// RestoredDigests are those that the containers ran in the revision that a rollback has just restored.
	RestoredDigests map[string]string `path:"restored"`
	// FollowsUpdates is true for a restarted pod whose deployment has automatic updates. No decision uses it. It stays among the
	// reads, since peers of version 0.4.0 hash it.
	FollowsUpdates bool `path:"follows"`
}

// forStorage is the state of the pod's volumes. It is empty once the pod has finished, and ends before the first missing volume.
type forStorage struct {
	// Volumes has them by the names of their objects.
	Volumes map[string]volumeState `path:"volumes"`
	// Leases has the fencing token of each leased volume, by its identity.
	Leases map[string]int64 `path:"leases"`
}

// volumeState is a volume, as one of its pods sees it.
type volumeState struct {
	// Version is that of its data.
	Version codec.Optional[string] `path:"version"`
	// HeldBy is the machine that holds it, if one does.
	HeldBy codec.Optional[string] `path:"machine"`
	// Predecessor is the name of a pod that has to stop before this one may use it; see [predecessor].
	Predecessor string `path:"leaving"`
}

// forImageVolumes is the condition of the step that removes the VOLUMEs of images.
type forImageVolumes struct {
	// KeepsImageVolumes spares most pods the step. It is always true with Docker's defaults, for which peers of 0.4.0 await that.
	KeepsImageVolumes bool `path:"keepsImageVolumes"`
}

// forContainer orders the start of the containers.
type forContainer struct {
	// AwaitedSidecars are those with a startup or readiness probe. The containers after them wait until it passes.
	AwaitedSidecars map[string]bool `path:"awaited"`
}

// forReady has the conditions of readiness, beside the status of the containers.
type forReady struct {
	// Probed has the [Generation] of each container with a startup or readiness probe. So a restart runs the step again.
	Probed map[string]string `path:"probed"`
	// ShuttingDown is true if the pod's machine shuts down, and the pod has not finished. That takes it out of its services.
	ShuttingDown bool `path:"machine.shutdown"`
}

// completion is read by the steps schedule and storage.
type completion struct {
	// FinishedWithVolumes is true if the pod has volumes and is [Finished]. It no longer follows them.
	FinishedWithVolumes bool `path:"finished"`
}

// pinnedValues is read by the steps that provide configs and secrets.
type pinnedValues struct {
	// Pins is the list of the versions that a placed pod uses: those of [FieldPins] or [FieldOneOffPins], or else the current [Pins].
	// It is "" if the pod uses no config and no secret.
	Pins codec.Raw `path:"pins"`
}
