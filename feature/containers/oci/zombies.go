package oci

import (
	"runtime"
	"slices"
	"unsafe"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// A killed process stays a zombie, and counts against its container's limit, until its parent collects it. An orphan may stay forever,
// since few first processes collect orphans. But a shell that lives to collect its child also runs its next command. So the parent is
// traced: it may make only the system calls of a wait.

// waitCalls are the system calls with which shells wait for a child, or for the end of its output.
var waitCalls = []uint64{
	unix.SYS_WAIT4, unix.SYS_WAITID, unix.SYS_READ, unix.SYS_CLOSE,
	unix.SYS_RT_SIGACTION, unix.SYS_RT_SIGPROCMASK, unix.SYS_RT_SIGSUSPEND,
	unix.SYS_RT_SIGRETURN, // the handler of SIGCHLD may have begun before the process stopped
}

// collectAndKill lets a stopped process collect its dead children, and kills it. If it waits for something else, collectAndKill blocks
// until the caller kills it. If it can't be traced, its children stay zombies.
func collectAndKill(pid int, children []int) {
	runtime.LockOSThread() // a tracer is a thread
	defer runtime.UnlockOSThread()

	var traced []int
	threads, _ := procfs.AllThreads(pid)
	for _, thread := range threads {
		// If the peer ends, the kernel kills the process.
		if ptrace(unix.PTRACE_SEIZE, thread.PID, unix.PTRACE_O_TRACESYSGOOD|unix.PTRACE_O_EXITKILL) == nil {
			traced = append(traced, thread.PID)
		}
	}

	// The first thread comes last, since its end is reported only after that of all others.
	slices.Reverse(traced)
	for _, thread := range traced {
		finishWait(thread, children)
	}

	_ = unix.Kill(pid, unix.SIGKILL) // it may have ended
	for _, thread := range traced {
		for awaitStop(thread) { // its parent hears of its end only after its tracer
		}
	}
}

// finishWait runs a traced thread until some processes are collected, or until it is about to do anything but wait. It gets no signals.
func finishWait(thread int, children []int) {
	remains := func(pid int) bool { return unix.Kill(pid, 0) == nil }
	for awaitStop(thread) && slices.ContainsFunc(children, remains) && onlyWaits(thread) {
		if unix.PtraceSyscall(thread, 0) != nil {
			return
		}
	}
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

// onlyWaits reports false for a stopped thread that is about to make a system call other than the waitCalls.
func onlyWaits(thread int) bool {
	var info struct { // the start of the kernel's ptrace_syscall_info
		op   uint8
		_    [23]byte
		call uint64
	}
	_, _, errno := unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_GET_SYSCALL_INFO, uintptr(thread),
		unsafe.Sizeof(info), uintptr(unsafe.Pointer(&info)), 0, 0)
	return errno == 0 && (info.op != unix.PTRACE_SYSCALL_INFO_ENTRY || slices.Contains(waitCalls, info.call))
}

func ptrace(request uintptr, thread int, data uintptr) error {
	if _, _, errno := unix.Syscall6(unix.SYS_PTRACE, request, uintptr(thread), 0, data, 0, 0); errno != 0 {
		return errno
	}
	return nil
}
