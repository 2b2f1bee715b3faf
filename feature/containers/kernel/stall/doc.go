// Package stall reads how long the processes of a cgroup have waited for a resource: the kernel's pressure stall information.
//
// It reads only full stalls, during which no process of the cgroup could work.
package stall
