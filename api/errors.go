package api

import (
	"errors"
	"fmt"
	"strings"
)

// The codes of errors, shared by loops, peers and commands. Programs compare them, so they never
// change. [Codes] documents each one.
const (
	AlreadyExists       = "AlreadyExists"
	AmbiguousRev        = "AmbiguousRev"
	CertificateFailed   = "CertificateFailed"
	ClockSkew           = "ClockSkew"
	ClusterPort         = "ClusterPort"
	Conflict            = "Conflict"
	ContainerExited     = "ContainerExited"
	DataDirCopied       = "DataDirCopied"
	DataDirInUse        = "DataDirInUse"
	DataDirNewer        = "DataDirNewer"
	DataDirOlder        = "DataDirOlder"
	DiskFailed          = "DiskFailed"
	DiskFull            = "DiskFull"
	EntriesSpent        = "EntriesSpent"
	FeedbackSpent       = "FeedbackSpent"
	Forbidden           = "Forbidden"
	HostTaken           = "HostTaken"
	ImageNotFound       = "ImageNotFound"
	ImagePlatform       = "ImagePlatform"
	Internal            = "Internal"
	Invalid             = "Invalid"
	LabelMissing        = "LabelMissing"
	LinkMissing         = "LinkMissing"
	LivenessFailed      = "LivenessFailed"
	LoginRefused        = "LoginRefused"
	LoopDetached        = "LoopDetached"
	LoopRefused         = "LoopRefused"
	MachineDrained      = "MachineDrained"
	MachineRemoved      = "MachineRemoved"
	MachineSilent       = "MachineSilent"
	MachineUnreachable  = "MachineUnreachable"
	NameTaken           = "NameTaken"
	NoMachineAllowed    = "NoMachineAllowed"
	NoMachineFits       = "NoMachineFits"
	NoMajority          = "NoMajority"
	NoMemoryCgroup      = "NoMemoryCgroup"
	NoRoot              = "NoRoot"
	NotFound            = "NotFound"
	NotInForce          = "NotInForce"
	NotSponsor          = "NotSponsor"
	ObjectMissing       = "ObjectMissing"
	ObjectNotUp         = "ObjectNotUp"
	OutOfMemory         = "OutOfMemory"
	OverDiskLimit       = "OverDiskLimit"
	Overtaken           = "Overtaken"
	QuotaExceeded       = "QuotaExceeded"
	RateLimited         = "RateLimited"
	ReadinessFailed     = "ReadinessFailed"
	RecordsFailed       = "RecordsFailed"
	RecordsRemain       = "RecordsRemain"
	Refused             = "Refused"
	PoolExhausted       = "PoolExhausted"
	PortInUse           = "PortInUse"
	RegistryUnreachable = "RegistryUnreachable"
	RegistryUntrusted   = "RegistryUntrusted"
	RequirementCycle    = "RequirementCycle"
	RuntimeUnavailable  = "RuntimeUnavailable"
	ServiceMissing      = "ServiceMissing"
	SpecInvalid         = "SpecInvalid"
	StartupFailed       = "StartupFailed"
	StepFailed          = "StepFailed"
	SwitchRefused       = "SwitchRefused"
	TimedOut            = "TimedOut"
	TokenExpired        = "TokenExpired"
	TokenInvalid        = "TokenInvalid"
	TokenUsed           = "TokenUsed"
	TooLarge            = "TooLarge"
	Unauthorized        = "Unauthorized"
	UndoFailed          = "UndoFailed"
	ValueMissing        = "ValueMissing"
	ValueUnavailable    = "ValueUnavailable"
	VolumesElsewhere    = "VolumesElsewhere"
	VolumeMissing       = "VolumeMissing"
	VolumeUnplaced      = "VolumeUnplaced"
	VolumeLost          = "VolumeLost"
	JobFailed           = "JobFailed"
	RolledBack          = "RolledBack"
	VolumeAlone         = "VolumeAlone"
	VolumeConverting    = "VolumeConverting"
	VolumeUnproven      = "VolumeUnproven"
	VolumeFailed        = "VolumeFailed"
	VolumeRestoring     = "VolumeRestoring"
	SnapshotFailed      = "SnapshotFailed"
	Unconfirmed         = "Unconfirmed"
	ShareUnavailable    = "ShareUnavailable"
	VolumeFull          = "VolumeFull"
	BackupFailed        = "BackupFailed"
	WrongCluster        = "WrongCluster"
	WrongOwner          = "WrongOwner"
)

// Code documents one error code.
type Code struct {
	Name string
	Doc  string // what is wrong
	Do   string // what to do about it
}

// Codes returns the documentation of every code, sorted by name. The caller must not modify it.
func Codes() []Code { return codes }

// CodeByName returns the documentation of a code.
func CodeByName(name string) (Code, bool) {
	for _, c := range codes {
		if c.Name == name {
			return c, true
		}
	}
	return Code{}, false
}

// codes is sorted by name and never modified.
var codes = []Code{
	{AlreadyExists, "An object of this name already exists.", "Choose another name, or change the object with `peer apply`."},
	{AmbiguousRev, "Two people wrote a revision with this number at the same time.", "Name one of the revisions that the message lists."},
	{BackupFailed, "A backup has failed or is late.", "Check the target and the secret, and then run `peer volume backup`."},
	{CertificateFailed, "A site's certificate could not be ordered or renewed. An earlier one stays in use.",
		"Check that the machines reach the authority and trust its certificate, and that every host of the site leads to them on port 80."},
	{ClockSkew, "The machine's clock differs too much from the cluster's.", "Set the clock, or run a time service such as systemd-timesyncd."},
	{ClusterPort, "The cluster's peer, tunnel or sites have a host port of the pod.",
		"Choose another port in spec.containers.*.hostPorts, or in `ports` of a Compose file. " +
			"The flag --wireguard-port of `peer install` moves the tunnel."},
	{Conflict, "Two people changed the same field at the same time.", "Compare the values with `peer status`, and set the field again."},
	{ContainerExited, "A container exited.", "Read its last lines with `peer logs --previous`."},
	{DataDirCopied, "The data directory was copied from another machine, so that two peers would use the same key. For an hour, " +
		"`peer doctor` on the other machines names both addresses.",
		"Start with an empty data directory and join again."},
	{DataDirInUse, "Another peer is running on the data directory.", "Stop that peer, or give this one another data directory."},
	{DataDirNewer, "A newer version of the program wrote the data directory.", "Run that version or a later one."},
	{DataDirOlder, "An older version of the program wrote the data directory, and it has to be migrated.",
		"Run `peer up`, which migrates it or names the steps. Don't purge it: that erases its volumes."},
	{DiskFailed, "A disk of the machine returns errors or does not answer. The machine withdraws within a second of an error. If " +
		"writes hang, it does so after nine seconds if it runs pods with onLoss: failover, and otherwise after two minutes.",
		"Try again, since heavy load can cause this, or send your commands to another machine. " +
			"If it lasts, check the disk with `dmesg`, then reboot or replace the machine."},
	{DiskFull, "A disk of the machine is full or nearly full. A machine that has withdrawn can't move volumes. With the system's " +
		"containerd, `peer exec` needs space in /tmp, unless containerd was restarted after `peer install`.",
		"Free some space. The peer then resumes writing."},
	{EntriesSpent, "A loop wrote too many log entries for an object, and is being slowed down.", "Find out with `peer analyze --churn` and `peer events` why its result keeps changing, and correct the spec or the loop."},
	{FeedbackSpent, "Downstream steps keep invalidating a step, so that each new run is delayed longer.", "Find out with `peer events` how the steps affect each other, and resolve it with an edit."},
	{Forbidden, "The user lacks a role.", "Ask one of the admins that the message names. `peer can` checks a right beforehand."},
	{HostTaken, "Another site names the same host, and gets its requests. Of two sites, it is the one whose namespace and name sort first.", "Remove the host from one of the sites."},
	{ImageNotFound, "The image is neither on the machine nor in its registry. Some registries give the same answer for a private " +
		"image that you may not pull.",
		"Check the reference, or load the image with `peer image load`."},
	{ImagePlatform, "The image was not built for the machine's architecture.", "Build it for that architecture, or set spec.require to a label that only suitable machines have."},
	{Internal, "An internal error occurred. This is a bug in Starling.", "Report it with the message and the peer's log."},
	{Invalid, "A name, an address or a message is invalid.", "Correct the error that the message describes. Nothing was changed."},
	{JobFailed, "The last run of a job has failed.", "Fix the cause. Then `peer job run` starts it again."},
	{LabelMissing, "No machine has a label that the pod requires.", "Add the label to a machine, or change spec.require."},
	{LinkMissing, "A network link of the machine, which an interface of the pod needs, is missing, is down, or has too small an MTU.", "Repair the link, or move the pod to another machine with spec.require. The pod then starts automatically."},
	{LivenessFailed, "A container is restarted because its liveness probe failed.", "Read the container's output with `peer logs --previous`, and try the probe's port with `peer forward`."},
	{LoginRefused, "A login or a token has expired, or its key belongs to no user.", "Run `peer login`, or ask an admin for a new token."},
	{LoopDetached, "A custom loop's program is not attached to the machine's peer.", "Start the program there. The step then runs automatically."},
	{LoopRefused, "A Step is not compatible with the lifecycle that it extends.", "Correct the error that the message describes: a field of another owner, a missing requirement, or a cycle."},
	{MachineDrained, "The machine is drained and accepts no pods.", "Bring it back with `peer machine resume`."},
	{MachineRemoved, "The machine's key was removed from the cluster.", "Run `peer leave --purge` on the machine to get a new key, then join again."},
	{MachineSilent, "A majority of the voters can't reach the machine.",
		"Check the machine. Its pods move to other machines after spec.grace, unless they have onLoss: wait."},
	{MachineUnreachable, "The peer that received the command can't reach the machine.", "Check the network between the two, or ask another peer."},
	{NameTaken, "Another machine of the cluster already has this name.", "Choose another name, or replace that machine with `peer join --replace`."},
	{NoMachineAllowed, "The pod's namespace allows none of the machines that could run it, or its role needs a manager.",
		"Label a machine as spec.machines of the Namespace requires, or change that field or the pod's spec.access."},
	{NoMachineFits, "No machine meets the pod's requirements.", "Reduce the requirements, free some capacity, or add a machine."},
	{NoMajority,
		"The peer can't reach a majority of the voters, so it can't tell whether silent machines have failed or this side is cut off.",
		"Ask another machine first, since this one may be cut off. Repair the network, or start more of the voters. " +
			"If they are permanently lost, remove them with `peer machine remove`, and run `peer machine reset-quorum`."},
	{NoMemoryCgroup, "The pod has a memory limit, and the machine's kernel runs without the memory cgroup, as on Raspberry Pi OS.",
		"Remove the limit, or run `peer doctor` on that machine to see how to turn the cgroup on."},
	{NoRoot, "The peer runs containers and must be root.", "Run it with sudo, or install it with `peer install`."},
	{NotFound, "The object does not exist.", "List the existing objects with `peer get`."},
	{NotInForce, "A change was written, but something else has replaced or overtaken it, or too few voters have confirmed it.",
		"Read the message, and check the present state with `peer why` before you repeat the command."},
	{NotSponsor, "The token is valid only at the machine that created it.", "Join through that machine, or create a new token here with `peer invite`."},
	{ObjectMissing, "An object requires another one that does not exist.", "Create it, or remove it from spec.dependsOn or spec.bindsTo."},
	{ObjectNotUp, "An object requires another one that is not up.", "Fix the other object first. The step then runs automatically."},
	{OutOfMemory, "A container was killed because it used more memory than its limit, or because its machine's pods used all memory. " +
		"Once they have stalled for 10 seconds, with less than a fifth of their memory or a tenth of the machine's left for files, " +
		"the peer kills the container that " +
		"is furthest above its reservation. " +
		"Waits for the disk count if less than a twentieth and 64Mi are left, and they keep reading it again. " +
		"The flag --no-stall-kill of `peer up` turns that off.",
		"Raise resources.memory and any resources.reserve.memory, or reduce the program's memory use."},
	{OverDiskLimit, "A container was killed because its files outside of mounts took more space than its limit.", "Raise resources.disk, or mount a volume where the program writes."},
	{Overtaken, "Another change of the project came first, and nothing was changed.", "Run the command again."},
	{PoolExhausted, "A pool has no free address for a service.", "Add a prefix to the pool, or delete a service that uses one of its addresses."},
	{PortInUse, "Another program on the machine already listens on a host port of the pod.", "Stop that program, or choose another port in spec.containers.*.hostPorts. The pod then starts automatically."},
	{QuotaExceeded, "The change would take its namespace beyond a quota, or lacks a limit that the quota needs.",
		"Set the missing limit, or make room: delete or reduce something, or have an admin of the cluster raise the quota."},
	{RateLimited, "A registry or a certificate authority refuses requests for a while, because it got too many. A registry's " +
		"Retry-After is obeyed for up to 48 hours.",
		"Wait: the step is retried when the server allows it. For images, a login or a mirror takes effect at once."},
	{ReadinessFailed, "A container is running, but its readiness probe fails.", "Read the container's output with `peer logs`, and try the probe's port with `peer forward`."},
	{RecordsFailed, "A site's DNS records could not be read or changed. They stay as they are, also if a machine is lost.",
		"Check that the machines reach the DNS provider, and that the credentials in dns.secret may change the zones of the hosts."},
	{RecordsRemain, "A drain waits, since a site can't take the machine out of its DNS records.",
		"Ask `peer why` about the site, or go on regardless with `peer machine drain --ignore-dns`."},
	{Refused, "The machine does not have enough free capacity for the pod that was placed on it.", "Nothing: the pod is placed on another machine. If no machine fits, free some capacity."},
	{RegistryUnreachable, "The registry of the image does not answer. A pull resumes after 30 seconds without data. A failed one is " +
		"retried after a pause that doubles from a second to ten minutes.",
		"Check the registry and the machine's network, set a proxy or mirror in config/registries, or load the image with `peer image load`."},
	{RegistryUntrusted, "The registry of the image speaks plain HTTP, or its certificate is not trusted.",
		"Add the file that the message names to config/registries, or correct the registry's certificate."},
	{RequirementCycle, "Objects require each other in a cycle, so none of them can start.", "Remove one of the objects from dependsOn or bindsTo."},
	{RolledBack, "The newest revision has failed, so the pods run an earlier one.", "Fix the config that the message names, or else the spec. To undo changes of either, find the last working revision with `peer history OBJECT`, and run `peer rollback OBJECT --to REVISION`. If the cause was elsewhere, use `peer roll NAME retry`."},
	{RuntimeUnavailable, "The container runtime does not answer.", "Start containerd. If it is not installed, install it."},
	{ServiceMissing, "A site sends requests to a deployment or service, or to a port of it, that does not exist. The other routes work.", "Create the deployment or service, or correct the site's to or split."},
	{ShareUnavailable, "A pod's machine can't mount a directory of an NFS or SMB server, or the server has stopped answering.",
		"Check the share's URL, options and credentials, and that its server runs and exports it. The step is retried."},
	{SnapshotFailed, "A snapshot that had to be taken before a change has failed, so nothing was changed.",
		"Fix the cause in the message. To go on without snapshots, use `--snapshot=false`."},
	{SpecInvalid, "The spec has fields that are unknown, missing or invalid.", "Correct the error that the message describes. Nothing was changed."},
	{StartupFailed, "A container is restarted because its startup probe did not pass in time.", "Read the container's output with `peer logs --previous`; if it only needs more time, raise the probe's failures or period."},
	{StepFailed, "A step failed for a reason without an error code of its own.", "Read the message. The step is retried with increasing delays."},
	{SwitchRefused, "Another switch of the object is in progress.", "Wait for it, cancel it with `peer switch OBJ --cancel`, or replace it with --mode replace."},
	{TimedOut, "A step or command timed out.", "Check the resource that the message names. For a step of a custom loop, set a longer timeout, or skip it with `peer switch --skip`."},
	{TokenExpired, "The token has expired.", "Create a new one with `peer invite`."},
	{TokenInvalid, "This cluster did not create the token.", "Copy the whole command that `peer invite` printed, or create a new token."},
	{TokenUsed, "The token was already used. Each token works once.", "Create a new one with `peer invite`."},
	{TooLarge, "A spec, a secret, an image, a note, or the result of a step is past its limit.",
		"Split the input, or move large values into the image or a volume and store only their location."},
	{Unauthorized, "The credentials are missing or have too few rights.",
		"Set or correct the credentials, or ask the administrator of the registry or cluster."},
	{Unconfirmed, "A change would delete volumes or secrets, or create one again whose deleted data is still kept. Nothing was changed.",
		"Read the list in the message. To go on, answer the question at a terminal, add `--yes`, or set `confirmed` in the request."},
	{UndoFailed, "Undoing a step failed. It is retried with increasing delays.", "Fix the problem that the message names, or skip the step with `peer switch --skip`."},
	{ValueMissing, "An object uses a value of a config or secret that does not exist.", "Correct the name, or add the value with `peer apply` or `peer secret set`. The step then runs automatically."},
	{ValueUnavailable, "A value of a config or secret has not reached this machine, or was erased.", "Bring back the machine on which it was set, or set it again."},
	{VolumeAlone, "A synchronous volume has no copy now. Its pods go on, but it can't fail over.",
		"Bring back the machine with its copy, or fix the cause in the message. Another machine replaces one that is silent for 5m."},
	{VolumeConverting, "The pods of a volume are stopped while sync is turned on or off, or `peer volume convert` ends.",
		"Wait. If it lasts, `peer why` of the volume names the cause, and the earlier value of sync starts the pods again."},
	{VolumeFailed, "The file system of a volume has stopped after an I/O error, so its pods can't read or write.",
		"It is mounted again within a minute, or with `peer restart`; its pods restart. Programs and other pods that hold its files " +
			"prevent that, so end them. Check the machine's disk with `dmesg`."},
	{VolumeFull, "A volume has no free space.", "Increase its size in the spec, which needs no restart, or delete files."},
	{VolumeLost, "The latest data of a volume is on no machine of the cluster.", "Mount its disk if that is missing. Otherwise continue from a backup with `peer volume restore`, or from other data with `peer volume recover`. To give the data up, run `peer volume recover VOLUME empty`."},
	{VolumeMissing, "A volume that the pod names does not exist.", "Create it with `peer apply`, or bring a deleted one back with `peer rollback`. For one in spec.volumes, apply the pod's or deployment's spec again."},
	{VolumeRestoring, "The pod's containers are stopped until a rollback has restored the data of all its volumes.",
		"Wait. `peer why` of the volume names the cause of a delay, and `peer volume cancel` ends the rollback."},
	{VolumeUnplaced, "No machine fits the pods of a volume, so it can't move or get a copy.", "Add or resume a machine, or ask for less in the spec of the pods."},
	{VolumeUnproven, "The home of a synchronous volume has crashed, and needs the machine with the copy to tell which disk is newer.",
		"Bring that machine back. If it is lost, continue from the home's data with `peer volume recover`."},
	{VolumesElsewhere, "The pod's volumes are on a machine that can't run it.", "They move by themselves if their machine works and another one fits; `peer volume ls` shows the progress. If their machine is lost, use `peer volume restore` or `peer volume recover`."},
	{WrongCluster, "The token or the peer belongs to another cluster.", "Use a token of the cluster at that address."},
	{WrongOwner, "The field has another owner.", "Find the owner with `peer explain`, and edit a field that the owner reads."},
}

// Error is an error that tells people and programs how to react.
type Error struct {
	// Code is one of the constants above.
	Code string
	// Message is one sentence: what is wrong, where, and what to do.
	Message string
	// Problems lists the faults of a spec.
	Problems []Problem
	// Cause is the underlying error, or nil.
	Cause error
	// Object is the object whose spec has the problems, or the zero Key if that is unknown.
	Object Key
}

// Errorf returns an error with a formatted message. An error formatted with %w becomes its cause.
func Errorf(code, format string, args ...any) *Error {
	err := fmt.Errorf(format, args...)
	return &Error{Code: code, Message: err.Error(), Cause: errors.Unwrap(err)}
}

// Error returns the message, followed by one line for each problem.
func (e *Error) Error() string {
	var b strings.Builder
	b.WriteString(e.Message)
	for _, p := range e.Problems {
		b.WriteByte('\n')
		b.WriteString(p.String())
	}
	return b.String()
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Cause }

// Is lets errors.Is(err, &Error{Code: NotFound}) find an error by its code.
func (e *Error) Is(target error) bool {
	t, ok := target.(*Error)
	return ok && t.Code == e.Code && t.Message == ""
}

// CodeOf returns the code of an error. It returns Internal for an error without a code, and "" for
// nil.
func CodeOf(err error) string {
	if err == nil {
		return ""
	}
	if e := (*Error)(nil); errors.As(err, &e) {
		return e.Code
	}
	return Internal
}

// Final reports whether a code says that work has failed, and is not retried.
func Final(code string) bool { return code == JobFailed || code == RolledBack }
