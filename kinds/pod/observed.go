package pod

import (
	"cmp"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/lifecycle"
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
	DatabaseWithoutVolume = "DatabaseWithoutVolume"
	ErrorsInOutput        = "ErrorsInOutput"
	CPUBound              = "CPUBound"
	FileNotOpened         = "FileNotOpened"
	ForksFail             = "ForksFail"
	InitSlow              = "InitSlow"
	InodesExhausted       = "InodesExhausted"
	MemoryThrashing       = "MemoryThrashing"
	MountEmpty            = "MountEmpty"
	LastComplaint         = "LastComplaint"
	MountHidesFiles       = "MountHidesFiles"
	OpenFilesExhausted    = "OpenFilesExhausted"
	ErrorInLogFile        = "ErrorInLogFile"
	KilledAtStop          = "KilledAtStop"
	LogsToFile            = "LogsToFile"
	OutputBuffered        = "OutputBuffered"
	OutputStopped         = "OutputStopped"
	ProcessOOMKilled      = "ProcessOOMKilled"
	ShareDown             = "ShareDown"
	TmpfsFull             = "TmpfsFull"
	ValueSuspect          = "ValueSuspect"
	VolumeEmptied         = "VolumeEmptied"
	VolumeNotWritable     = "VolumeNotWritable"
	VolumeUnused          = "VolumeUnused"
)

// FigureOngoing marks an [ErrorsInOutput] that has outlasted the container's start, and goes on.
const FigureOngoing = finding.FigureOngoing

// FigureBriefly marks an [AwaitsAnswer] that makes a pod slow, but is too short for one that hangs.
const FigureBriefly = "briefly"

// LastLine is the code of the evidence with which a machine quotes a running container. Its time is that of the line.
const LastLine = "LastLine"

var containerDocs = []finding.Doc{
	{Code: AcceptQueueFull, Means: "A program did not accept connections fast enough, so some were dropped. It ends 5 minutes later."},
	{Code: AddressStale, Means: "A variable, an argument or an error has an address of the cluster's range that no pod or service has."},
	{Code: AwaitsAnswer, Means: "A pod awaits a server's answer: for 5 seconds if it seems to hang, or 50 ms if its site is slow."},
	{Code: AwaitsLock, Means: "A container waits for a file lock of another pod or of a program of the machine. Only `why` shows that."},
	{Code: ConnectionsHeld, Means: "The clients of a server that is out of connections, or owes an answer. Only `why` shows them."},
	{Code: ConnectionsUnanswered, Means: "A pod keeps repeating the first packets of TCP connections. It ends a minute after the last one."},
	{Code: ContainerSuspended, Means: "A container is frozen, or a signal has stopped its main process."},
	{Code: CPUThrottled, Means: "A container was throttled at its CPU limit: a notice from 25 % of a minute, a warning from 75 %."},
	{Code: DatabaseShared, Means: "Several pods of a deployment can write to one data directory of PostgreSQL, MySQL or MongoDB."},
	{Code: DatabaseWithoutVolume, Means: "A container that keeps running has written a database's file outside of its mounts."},
	{Code: ErrorsInOutput, Means: "A container wrote an error 3 times, or a fatal one. A known `cause` is a warning. It lasts 5 minutes."},
	{Code: CPUBound, Means: "A workload whose requests or workers time out takes two thirds of a core or more. Only `why` shows that."},
	{Code: FileNotOpened, Means: "No program has opened a mounted file of a config or secret. Only `why` shows that, for a day."},
	{Code: ForksFail, Means: "A container could not start a process or thread at its limit. It ends 5 minutes after the last failure."},
	{Code: InitSlow, Means: "An init container has run for a minute. The finding quotes its last line."},
	{Code: InodesExhausted, Means: "The file system of a volume that a container writes to has used 95 % of its inodes."},
	{Code: MemoryThrashing, Means: "A container is so near its memory limit that it keeps reading evicted pages. It ends 5 minutes later."},
	{Code: MountEmpty, Means: "A mounted directory of the machine is empty. A container that may write to it gets 5 minutes to fill it."},
	{Code: LastComplaint, Means: "A container has lately written a warning or a single error. Only `why` shows that."},
	{Code: MountHidesFiles, Means: "A mount hides files that the image has at its path. For a volume, only `why` shows that."},
	{Code: ErrorInLogFile, Means: "A log file that a container has lately written has an error near its end. Only `why` shows that."},
	{Code: KilledAtStop, Means: "In the last hour, a container outlasted its grace at a restart in place. Only `why` shows that."},
	{Code: LogsToFile, Means: "A container writes a log file, and has written no output since its start. Only `why` shows that."},
	{Code: OutputBuffered, Means: "A container runs Python, Ruby or Perl, and has never written output. Only `why` shows that."},
	{Code: OpenFilesExhausted, Means: "A process of a container has 95 % of the open files that its limit permits."},
	{Code: OutputStopped, Means: "A running container of a job has written nothing for a minute. The finding quotes its last line."},
	{Code: ProcessOOMKilled, Means: "The kernel killed a process of a running container for lack of memory. It ends 5 minutes later."},
	{Code: ShareDown, Means: "The server of a mounted NFS or SMB share has not answered for 5 seconds, or refuses the mount now."},
	{Code: TmpfsFull, Means: "A tmpfs of a container, or its /dev/shm, is 95 % full."},
	{Code: ValueSuspect, Means: "A variable has stray white space or quotes, is empty or base64 by reference, or has an unexpanded name."},
	{Code: VolumeEmptied, Means: "A volume lost its files in the last hour. Unless they were a database server's, only `why` shows that."},
	{Code: VolumeNotWritable, Means: "Owners and modes keep a container's user from writing to a volume, or to the files at its top."},
	{Code: VolumeUnused, Means: "A volume is empty. Unless its container has written data elsewhere, only `why` shows that."},
}

// Awaited returns the finding that names the servers from which a pod awaits an answer. Only `why` has a current one.
func Awaited(s *lifecycle.Scene, key api.Key) []finding.Finding {
	return slices.DeleteFunc(AwaitedNow(s, key), func(f finding.Finding) bool { return f.Figures[FigureBriefly] != "" })
}

// AwaitedNow is like [Awaited], but includes a wait that has only just begun.
func AwaitedNow(s *lifecycle.Scene, key api.Key) []finding.Finding {
	for _, f := range s.Observed(key) {
		if f.Code == AwaitsAnswer && s.Fresh(f) {
			return []finding.Finding{f.Confirmed()}
		}
	}
	return nil
}

// Bottleneck returns a warning if a pod waits for its own workload, or if that keeps a processor busy. Either is harmless unless
// the pod's answers time out. Only `why` shows it.
func Bottleneck(s *lifecycle.Scene, o *lifecycle.Object) []finding.Finding {
	owner, _ := s.Parse(Owner(o))
	for _, f := range slices.Concat(s.Observed(o.Key), s.Observed(owner)) {
		if f.Figures[finding.FigureExplains] == finding.ExplainsWorkers && f.Machine == o.Results["container"].Executor && s.Fresh(f) {
			f = f.Confirmed()
			f.Object, f.Severity, f.Figures[finding.FigureEvidence] = o.Key, finding.Warning, finding.ForWhy
			return []finding.Finding{f}
		}
	}
	return nil
}

// workerBottleneck returns the [Bottleneck] of a pod whose workers keep timing out.
func workerBottleneck(s *lifecycle.Scene, o *lifecycle.Object) []finding.Finding {
	for _, f := range s.Observed(o.Key) {
		if f.Severity >= finding.Warning && f.Figures[finding.FigureCause] == finding.ExplainsWorkers {
			return Bottleneck(s, o)
		}
	}
	return nil
}

// afterReadiness gives a failing readiness probe its remedy. It adds the file lock that the pod is waiting for, if there is one.
func afterReadiness(s *lifecycle.Scene, o *lifecycle.Object, f finding.Finding) finding.Finding {
	f.Remedy = afterProbe(o, ProbeReadiness, "peer logs "+o.Key.String())
	if list := workerBottleneck(s, o); len(list) > 0 {
		f.Remedy = list[0].Remedy
	}
	for _, lock := range s.Observed(o.Key) {
		if lock.Code == AwaitsLock && lock.Machine == f.Machine && s.Fresh(lock) {
			f.Sentence, f.Remedy = f.Sentence+"; "+lock.Sentence, lock.Remedy
			break
		}
	}
	return f
}

// seemsToHang reports whether a pod has not become ready, or has fallen silent in the middle of its work.
func seemsToHang(s *lifecycle.Scene, of lifecycle.Subject) bool {
	stalled := slices.ContainsFunc(s.Observed(of.Object.Key), func(f finding.Finding) bool {
		return f.Code == OutputStopped || f.Code == InitSlow || f.Code == AcceptQueueFull
	})
	return stalled || (of.Eval.Verdict != lifecycle.Converged && of.Eval.Goal != api.TargetStopped && !of.Object.Deleted)
}

// VolumeMount is a container's mount of a volume.
type VolumeMount struct {
	// Field is the mount's path in the spec, and Path its directory in the container.
	Field, Path string
	Volume      api.Key
}

// WritableVolumes returns the mounts of volumes that a container may write to, without those that a config or secret fills.
func WritableVolumes(pod api.Key, f api.Fields, container string) (list []VolumeMount) {
	mounts := api.Child("spec.containers", container) + ".mounts"
	for _, name := range f.Keys(mounts) {
		at := api.Child(mounts, name)
		if sourceOf(f, at) != "" || f.Has(at+".tmpfs") || f.Has(at+".machine") || f.Has(at+".share") || f.Bool(at+".readonly") {
			continue
		}

		key := ownVolume(pod, f, name)
		key.Name = cmp.Or(f.String(at+".volume"), key.Name)
		list = append(list, VolumeMount{Field: at, Path: f.String(at + ".path"), Volume: key})
	}
	return list
}
