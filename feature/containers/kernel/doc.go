// Package kernel has what the machine's kernel offers to containers: AppArmor, devices, memory, and measurements of stalls.
//
// The part in apparmor*.go loads the AppArmor profile of containers into the kernel.
//
// The profile follows the policy of containerd's default, and a test compares the two. containerd's own loader uses text/template,
// which would make the program 8 MB larger. A machine that can't load the profile runs its containers without it.
//
// The systemd unit loads the profile before the peer starts, so the sandboxed peer has no right to change the policy. A loaded profile
// is not replaced, so the rules of a new release apply from the next boot.
//
// The profile allows AF_ALG and AF_VSOCK sockets, which containers with anySyscall may need. For other containers seccomp denies them,
// but it can't check the socketcall of a 32-bit program.
//
// stall.go reads how long the processes of a cgroup have waited for a resource: the kernel's pressure stall information.
//
// It reads only full stalls, during which no process of the cgroup could work.
package kernel
