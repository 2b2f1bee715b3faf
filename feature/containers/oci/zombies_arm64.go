package oci

import (
	"golang.org/x/sys/unix"
)

// replaceWithWait turns the system call that a traced process enters into a wait for a dead child. The process then returns to the
// instruction that has made the call, so none of its own code runs.
func replaceWithWait(pid int) error {
	var regs unix.PtraceRegsArm64
	if err := unix.PtraceGetRegSetArm64(pid, unix.NT_PRSTATUS, &regs); err != nil {
		return err
	}

	copy(regs.Regs[:], []uint64{anyChild, 0, unix.WNOHANG | unix.WALL, 0})
	regs.Pc -= 4
	if err := unix.PtraceSetRegSetArm64(pid, unix.NT_PRSTATUS, &regs); err != nil {
		return err
	}

	const callNumber = 0x404 // NT_ARM_SYSTEM_CALL, of which the kernel reads one word
	return unix.PtraceSetRegSetArm64(pid, callNumber, &unix.PtraceRegsArm64{Regs: [31]uint64{unix.SYS_WAIT4}})
}
