package pod

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/internal/workload"
)

// containerReads are the fields that the step container reads. It runs again whenever one of them changes.
type containerReads struct {
	// Spec has only the [containerSpecReads].
	Spec fields.PodSpec
	// Rerun is the count of requested restarts. The runtime replaces the containers when its text changes.
	Rerun codec.Raw `path:"lifecycle.restart"`

	Machine string `path:"status.machine"`
	// Images has the digest of each container.
	Images map[string]string `path:"status.images"`
	// NetNS is the path of the pod's network namespace, and Alias its IPv4 alias.
	NetNS string                 `path:"status.network.namespace"`
	Alias codec.Optional[string] `path:"status.loops.address.alias"`
	// Data has, for each container that uses configs or secrets, the version of the values that it starts with.
	Data map[string]string `path:"status.data.*.fixed"`
	storageOutputs
	shareOutputs

	forContainer
	referringWords
	Restore workload.Restore
}

// containerSpecReads are the parts of the spec that the step container reads. A change of any other part restarts nothing.
var containerSpecReads = []string{
	"spec.containers.*.image", "spec.containers.*.command", "spec.containers.*.args", "spec.containers.*.skipEntrypoint",
	"spec.containers.*.env", "spec.containers.*.workdir", "spec.containers.*.user", "spec.containers.*.groups",
	"spec.containers.*.ports", fieldImagePort, "spec.containers.*.resources", "spec.containers.*.ulimits",
	"spec.containers.*.mounts", "spec.containers.*.devices", fieldCDI, "spec.containers.*.security", fieldDefaults,
	"spec.containers.*.role", "spec.containers.*.reaper", "spec.containers.*.stdin", groupPostStart, groupPreStop,
	"spec.containers.*.probes.startup", "spec.containers.*.probes.liveness", // whose failure makes the step fail
	"spec.host", "spec.sysctls", "spec.hostname", "spec.extraHosts", FieldMachineNames, FieldAccess,
	"spec.restart", fieldMaxRestarts, "spec.stop", "spec.runtime", "spec.onLoss", "spec.parent.id", FieldTicket, FieldOneOff,
}

// containerOutputs are the outputs of the step container.
type containerOutputs struct {
	Containers map[string]containerStatus `path:"status.containers"`
	// Running is true if each container runs, or is an init container that has ended.
	Running bool `path:"status.running,always"`
	// Exposed has the number of each running container's imagePort, if its image exposes one.
	Exposed map[string]int64 `path:"status.loops.container.exposed"`
	// OutOfMemory has the containers that were killed for lack of memory and are not restarted, each with its limit in bytes, or 0.
	OutOfMemory map[string]int64 `path:"status.loops.container.outOfMemory"`
	// Stalled is fieldStalled.
	Stalled map[string]bool `path:"status.loops.container.stalled"`

	// Mounted has the names of the volumes that the containers use. It is empty once all have ended.
	Mounted []string `path:"status.mounted"`
	// HasImageVolumes is true if the containers have directories for the VOLUMEs of their images.
	HasImageVolumes bool `path:"status.loops.container.imageVolumes"`
	// Fence is the value of [FenceVariable], an unsigned number, if the containers run under a lease.
	Fence codec.Raw `path:"status.fence"`
	// Setting is the [setting] in which a pod with a ticket has started.
	Setting string `path:"status.setting"`
	// Confidential stays true once a container has got a secret.
	Confidential bool `path:"status.confidential"`

	// Recycled is [FieldRecycled].
	Recycled map[string]string `path:"status.loops.container.recycled"`
	// Halted is the ID of the restore for which the containers have stopped.
	Halted string `path:"status.loops.container.halted"`
	// Completed is the [versionOfReads] with which a pod with restart: on-interruption has last succeeded. So the rollback of a failed
	// edit does not repeat that work.
	Completed string `path:"status.loops.container.completed"`
	// Applied is fieldApplied, which [apply] adds to the outputs of any success.
	Applied string `path:"status.loops.container.applied"`
}

// containerStatus is a container in the status.
type containerStatus struct {
	// ID is the runtime's name for it. It and Restarts are absent if the Exit is [ExitUnknown].
	ID       codec.Optional[string] `path:"id"`
	Restarts codec.Optional[int64]  `path:"restarts"`

	// PID and Started are present while it runs. Unmounted has volumes of its image that have no mount.
	PID       codec.Optional[int64]     `path:"pid"`
	Started   codec.Optional[time.Time] `path:"started"`
	Unmounted []string                  `path:"unmounted"`

	// Exit is present once it has ended and is not restarted. OverDisk is true if it was killed for exceeding resources.disk.
	Exit     codec.Optional[int64] `path:"exit"`
	OverDisk bool                  `path:"overDisk"`
}

// ended reports whether all containers of a spec have exited permanently. [allExited] tells that from a flat status.
func (out containerOutputs) ended(spec fields.PodSpec) bool {
	return !slices.ContainsFunc(spec.Containers().Keys(), func(name string) bool { return !out.Containers[name].Exit.Present })
}

// allExited reports whether all containers of a spec have exited permanently.
func allExited(spec, status api.Fields) bool {
	return !slices.ContainsFunc(containersOf(spec).Keys(), func(name string) bool { return !containerStatuses(status).Get(name).HasExit() })
}

// summarizeContainers returns the outputs that follow from the runtime's report. That lacks the containers which wait for their turn.
func summarizeContainers(spec fields.PodSpec, statuses []host.ContainerStatus) containerOutputs {
	out := containerOutputs{Running: len(statuses) == spec.Containers().Len()}
	for _, s := range statuses {
		c := spec.Containers().Get(s.Name)
		status := containerStatus{ID: codec.Some(s.ID), Restarts: codec.Some(int64(s.Restarts))}
		if s.Exited {
			status.Exit, status.OverDisk = codec.Some(int64(s.ExitCode)), s.OverDisk
			out.Running = out.Running && c.Role() == host.RoleInit
		} else {
			status.PID, status.Started = codec.Some(int64(s.PID)), codec.Some(s.StartedAt)
		}

		put(&out.Containers, s.Name, status)
		if s.Exited && s.OOM {
			put(&out.OutOfMemory, s.Name, c.Resources().Memory())
		}
		if s.Exited && s.Stalled {
			put(&out.Stalled, s.Name, true)
		}
	}
	return out
}

// expectedContainers returns the outputs that a plan assumes: the containers run, with the IDs and processes of the last run.
func expectedContainers(spec fields.PodSpec, last containerOutputs) containerOutputs {
	out := containerOutputs{Running: true}
	for name, c := range spec.Containers().All() {
		status := last.Containers[name]
		if c.Role() != host.RoleInit {
			status.Exit = codec.Optional[int64]{}
		}

		put(&out.Containers, name, status)
		if port, ok := last.Exposed[name]; ok {
			put(&out.Exposed, name, port)
		}
	}
	return out
}

// unknownExits returns the outputs of a pod that must not start, since it may have run before.
func unknownExits(spec fields.PodSpec) (out containerOutputs) {
	for _, name := range spec.Containers().Keys() {
		put(&out.Containers, name, containerStatus{Exit: codec.Some[int64](ExitUnknown)})
	}
	return out
}
