package facts

import "golang.org/x/sys/unix"

// permitted reports whether the peer's sandbox leaves it a capability. The unit of 0.1.0 withholds those for confining others.
// `peer upgrade` keeps that unit, so their lack is no fault.
func permitted(capability uintptr) bool {
	has, err := unix.PrctlRetInt(unix.PR_CAPBSET_READ, capability, 0, 0, 0)
	return err == nil && has == 1
}
