package pod

import (
	"fmt"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
)

// This file decides whether the end of a container is a failure, and names its cause.

// fieldOutOfMemory has the containers that were killed for lack of memory and are not restarted, each with its limit in bytes, or 0.
const fieldOutOfMemory = "status.loops." + LoopContainer + ".outOfMemory"

// fieldStalled has those of them that were killed because the machine's pods stalled.
const fieldStalled = "status.loops." + LoopContainer + ".stalled"

// LastLines separates the message of [AfterExit] from the output that it quotes.
const LastLines = "; its last lines:"

// AfterExit decides whether a container that exited by itself makes its step fail, and returns the
// error's code and message. If the exit is no failure, the step runs again at once, and records it or restarts the container.
func AfterExit(restart string, e host.Exit) (failed bool, code, message string) {
	if isFinal(restart, e) || (e.Worked && !e.Unleased) {
		return false, "", ""
	}

	code, message = describeExit(e)
	if len(e.LastLines) > 0 {
		message += LastLines + "\n" + strings.Join(e.LastLines, "\n")
	}
	return true, code, message
}

// isFinal reports whether a restart policy leaves a container down after an exit.
func isFinal(restart string, e host.Exit) bool {
	switch restart {
	case host.RestartOnFailure:
		return e.Code == 0 && !e.OOM
	case host.RestartOnInterruption:
		return !e.Lost && !e.Unleased
	}
	return restart == host.RestartNever
}

// describeExit returns the error code and the message for a failed container.
func describeExit(e host.Exit) (code, message string) {
	name := "container " + e.Container
	switch {
	case e.Unleased:
		return api.NoMajority, name + " was killed: the pod's lease ended; " +
			"this machine did not reach a majority of the voters in time to renew it"
	case e.Lost:
		return api.ContainerExited, name + " ended when its machine went down, or when its containerd shim was killed"
	case e.OverDisk:
		return api.OverDiskLimit, name + " was killed: its files outside of mounts exceeded resources.disk"
	case e.Stalled:
		return api.OutOfMemory, name + " was killed: the machine's pods stalled for lack of memory, and it was furthest above its reservation"
	case e.OOM && e.Memory == 0:
		return api.OutOfMemory, name + " was killed: the machine's pods used all their memory; it has no memory limit"
	case e.OOM:
		return api.OutOfMemory, name + " was killed: it used more memory than its limit"
	case e.Code == 0:
		return api.ContainerExited, name + " exited with code 0; a server must stay in the foreground, and a task that ends belongs in a Job, " +
			"unless it passes its probes and works for 5 seconds, or for a minute if it has ports"
	}
	return api.ContainerExited, fmt.Sprintf("%s exited with code %d%s", name, e.Code, ExitMeaning(int64(e.Code)))
}

// exitReason returns the error code and the message for the container that [FailedExit] returns.
func exitReason(status api.Fields, container string) (code, message string) {
	s, oom := containerStatuses(status).Get(container), api.Child(fieldOutOfMemory, container)
	return describeExit(host.Exit{
		Container: container, Code: uint32(s.Exit()), OverDisk: s.OverDisk(),
		OOM: status.Has(oom), Memory: status.Int(oom), Stalled: status.Has(api.Child(fieldStalled, container)),
	})
}

// Killed returns the error code and the message if a pod has ended because a container took too much memory or disk space.
// Otherwise both are "".
func Killed(status api.Fields) (code, message string) {
	container, exit := FailedExit(status)
	if exit == 0 {
		return "", ""
	}

	code, message = exitReason(status, container)
	if code == api.ContainerExited {
		return "", ""
	}
	return code, message
}
