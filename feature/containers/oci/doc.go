// Package oci runs containers on containerd. It implements host.Containers on a real machine.
// Start reading at [Containers.Ensure]. Package imagestore has the images.
//
// # Ownership
//
// A [Runtime] is a connection to one containerd, in a containerd namespace that belongs to
// one peer. It stores everything that it knows about a container as labels on the container
// itself (record.go). So a restarted peer finds and adopts the containers of its
// predecessor, and there is no file or table that could get out of step. Containers outlive
// the peer and containerd, because containerd's shims are their parents.
//
// Each pod has a directory below Config.StateDir, with the files that are mounted into its
// containers and with their logs.
//
// # Generations
//
// A container is started twice only after a [Suspender] has stopped it. Each other start is
// a new generation: a containerd container with a fresh snapshot, a number that only grows,
// and the hash of its spec.
// decide (decide.go) compares the desired spec with the existing generations, and
// everything else follows from its result. When a spec changes, the successor is prepared
// completely, so that only its program remains to be executed, before the old container
// stops. The service gap is then the time to stop one process and start another.
//
// # Exits
//
// The end of a task is settled once (settle.go). The runtime writes the exit code, and
// whether the kernel ran out of memory, on the container. It deletes the task, which also
// completes the log, and [Runtime.Watch] reports the exit. Exits that the runtime caused
// itself are not reported. After a restart of the peer an exit may be reported again, but
// it is never lost.
//
// # Hooks
//
// Commands run in a container after its start and before its stop signal (hooks.go). Labels hold them, since a stop has no spec.
// A command that is killed runs nothing further (session.go). Failures that no step reports are kept for a finding (hookfailures.go).
//
// # Shims
//
// Containers share a few shims if [Config.ShimGroup] allows it (shimgroup.go). One that hangs is killed (shimwatch.go). No exit
// is reported, and no successor starts, until the old generation's cgroup is empty (remains.go).
//
// # Output
//
// containerd's shim starts a logger for each task (a small launcher, or else [RunLogger]). The logger
// hands the output to a keeper that all containers of the peer share, and that survives both
// daemons (package feature/containers/keeper). The keeper writes segments of limited size that anyone
// can read and follow ([Runtime.Logs]).
//
// # Which containerd
//
// A peer keeps the containerd that it chooses at its first start: the system's, if that
// answers at [SystemSocket]. Otherwise a [Supervisor] runs one with its own directories.
// That containerd keeps running when the peer stops or is killed, and the next peer finds
// it through its pid file. It has its own session, so that neither a terminal nor a
// process group ends it. A systemd unit of the peer needs KillMode=process for the same
// reason.
//
// Versions from 1.6 on are supported. The transfer, sandbox and mount services are not
// used, because 1.6 lacks them.
//
// # Isolation
//
// confine.go sets capabilities, namespaces, devices, limits and the seccomp filter. confine_apparmor.go decides which containers get
// the AppArmor profile; the caller loads it.
//
// subpath.go gives a part of a volume a path that no container can redirect.
//
// The OCI runtime mounts by path, and another container can replace any directory of a shared volume with a link meanwhile. So the
// kernel resolves the subpath once, confined to the volume, and the open file is mounted outside of it. That mount is a pin.
// It is needed only until the runtime has created the container's own mounts.
package oci
