package oci

import "golang.org/x/sys/unix"

// replaceWithWait turns the system call that a traced process enters into a wait for a dead child. The process then returns to the
// instruction that has made the call, so none of its own code runs.
func replaceWithWait(pid int) error {
	var regs unix.PtraceRegs
	if err := unix.PtraceGetRegs(pid, &regs); err != nil {
		return err
	}

	regs.Orig_rax = unix.SYS_WAIT4
	regs.Rdi, regs.Rsi, regs.Rdx, regs.R10 = anyChild, 0, unix.WNOHANG|unix.WALL, 0
	regs.Rip -= 2
	return unix.PtraceSetRegs(pid, &regs)
}
