package pod

import (
	"starling.dev/starling/api"
)

// The codes of the findings that a pod's machine observes in its containers.
const (
	AcceptQueueFull       = "AcceptQueueFull"
	AddressStale          = "AddressStale"
	AwaitsAnswer          = "AwaitsAnswer"
	AwaitsLock            = "AwaitsLock"
	ConnectionsHeld       = "ConnectionsHeld"
	ConnectionsUnanswered = "ConnectionsUnanswered"
	ContainerSuspended    = "ContainerSuspended"
	CPUThrottled          = "CPUThrottled"
	DatabaseShared        = "DatabaseShared"
	ErrorsInOutput        = "ErrorsInOutput"
	CPUBound              = "CPUBound"
	FileNotOpened         = "FileNotOpened"
	ForksFail             = "ForksFail"
	HookFailed            = "HookFailed"
	InitSlow              = "InitSlow"
	InodesExhausted       = "InodesExhausted"
	MemoryThrashing       = "MemoryThrashing"
	MountEmpty            = "MountEmpty"
	MountHidesFiles       = "MountHidesFiles"
	OpenFilesExhausted    = "OpenFilesExhausted"
	ErrorInLogFile        = "ErrorInLogFile"
	KilledAtStop          = "KilledAtStop"
	LeaseLapsed           = "LeaseLapsed"
	OutputStopped         = "OutputStopped"
	ProcessOOMKilled      = "ProcessOOMKilled"
	ShareDown             = "ShareDown"
	TmpfsFull             = "TmpfsFull"
	ValueSuspect          = "ValueSuspect"
	VolumeEmptied         = "VolumeEmptied"
	VolumeNotWritable     = "VolumeNotWritable"
	VolumeUnused          = "VolumeUnused"
)

// LastLine is the code of the fact with which a machine quotes a running container. Its time is that of the line.
const LastLine = "LastLine"

// VolumeMount is a container's mount of a volume.
type VolumeMount struct {
	// Field is the mount's path in the spec, and Path its directory in the container.
	Field, Path string
	Volume      api.Key
}

// WritableVolumes returns the mounts of volumes that a container may write to, without those that a config or secret fills.
func WritableVolumes(pod api.Key, f api.Fields, container string) (list []VolumeMount) {
	for name, m := range containersOf(f).Get(container).Mounts().All() {
		if mountType(m) == MountVolume && mountSource(m) == "" && !m.Readonly() {
			list = append(list, VolumeMount{Field: mountPath(container, name), Path: m.Path(), Volume: mountedVolume(pod, f, name, m)})
		}
	}
	return list
}
