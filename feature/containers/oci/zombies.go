package oci

import (
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A killed process stays a zombie, and counts against its container's limit, until its parent collects it. An orphan may stay forever,
// since few first processes collect orphans. But a shell that lives to collect its child also runs its next command. So the parent is
// traced, and its next system calls are replaced with waits.

// anyChild is -1, as the first argument of a wait. The children have other IDs in their container than here.
const anyChild = 1<<64 - 1

// collectAndKill makes a stopped process collect a number of dead children, and kills it. If the process makes no system call,
// collectAndKill blocks until the caller kills it. If it can't be traced, its children stay zombies.
func collectAndKill(pid int, children int) {
	runtime.LockOSThread() // a tracer is a thread
	defer runtime.UnlockOSThread()

	const options = unix.PTRACE_O_TRACESYSGOOD | unix.PTRACE_O_EXITKILL // if the peer ends, the kernel kills the process
	_, _, errno := unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_SEIZE, uintptr(pid), 0, options, 0, 0)
	if errno == 0 {
		collect(pid, children)
	}

	_ = unix.Kill(pid, unix.SIGKILL)   // it may have ended
	for errno == 0 && awaitStop(pid) { // its parent hears of its end only after its tracer
	}
}

// collect runs a traced process until it has waited for each child. It gets no signals, and its other threads stay stopped.
func collect(pid int, children int) {
	for awaitStop(pid) {
		if entersCall(pid) {
			if children == 0 || replaceWithWait(pid) != nil {
				return
			}
			children--
		}
		if unix.PtraceSyscall(pid, 0) != nil {
			return
		}
	}
}

// entersCall reports whether a traced process has stopped at the beginning of a system call. A kill then skips that call.
func entersCall(pid int) bool {
	var op uint8 // the first field of the kernel's ptrace_syscall_info
	_, _, errno := unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_GET_SYSCALL_INFO, uintptr(pid), 1, uintptr(unsafe.Pointer(&op)), 0, 0)
	return errno == 0 && op == unix.PTRACE_SYSCALL_INFO_ENTRY
}

// awaitStop waits until a traced thread stops. It reports false if that has ended.
func awaitStop(thread int) bool {
	for {
		var status unix.WaitStatus
		if _, err := unix.Wait4(thread, &status, unix.WALL, nil); err != unix.EINTR {
			return err == nil && status.Stopped()
		}
	}
}
