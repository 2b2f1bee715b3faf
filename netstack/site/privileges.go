package site

import (
	"syscall"
	"unsafe"
)

// dropCapabilities permanently gives up all capabilities but two. The process needs those for its ports, and for a data
// directory that belongs to another user. It fails in a program with cgo.
func dropCapabilities() error {
	const version3, noNewPrivs, dacOverride, netBindService = 0x20080522, 38, 1 << 1, 1 << 10 // see capset(2) and prctl(2)
	type set struct{ effective, permitted, inheritable uint32 }
	header, sets := [2]uint32{version3}, [2]set{}
	if _, _, err := syscall.RawSyscall(syscall.SYS_CAPGET, uintptr(unsafe.Pointer(&header)), uintptr(unsafe.Pointer(&sets)), 0); err != 0 {
		return err
	}
	keep := sets[0].permitted & (dacOverride | netBindService)
	sets = [2]set{{keep, keep, 0}}
	if _, _, err := syscall.AllThreadsSyscall(syscall.SYS_PRCTL, noNewPrivs, 1, 0); err != 0 {
		return err
	}
	if _, _, err := syscall.AllThreadsSyscall(syscall.SYS_CAPSET, uintptr(unsafe.Pointer(&header)), uintptr(unsafe.Pointer(&sets)), 0); err != 0 {
		return err
	}
	return nil
}
