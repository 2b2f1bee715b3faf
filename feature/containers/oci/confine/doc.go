// Package confine applies a container's isolation to its OCI spec.
//
// confine.go sets capabilities, namespaces, devices, limits and the seccomp filter. apparmor.go decides which containers get
// the AppArmor profile; the caller loads it.
package confine
