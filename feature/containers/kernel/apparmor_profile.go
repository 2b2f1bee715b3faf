package kernel

import (
	"fmt"
	"os"
	"strings"
)

// abi is the set of kernel features that the profile is written for. Later sets would forbid more, such as user namespaces.
const abi = "abi/3.0"

// hidden lists the files that a container may not even read: they show the machine's memory, firmware or power draw, or control it.
var hidden = []string{
	"/proc/kcore", "/proc/sysrq-trigger", "/sys/devices/virtual/powercap/**", "/sys/firmware/**", "/sys/kernel/security/**",
}

// rules returns the rules of the profile. They leave to namespaces, capabilities and seccomp whatever those can decide.
func rules() []string {
	list := []string{
		"capability", "file", "network", "umount", "deny mount",
		"deny network alg", "deny network vsock", // the kernel's cryptography, and the hypervisor
		"signal receive", // the runtime may have any profile, and a sender's own profile decides whether it may send
	}

	// The kernel may stack the profile on the runtime's label, and sorts the names of a stack. AppArmor 4 has labels for crun and runc.
	labels := []string{AppArmorProfile, AppArmorProfile + "//&unconfined", "crun//&" + AppArmorProfile, "runc//&" + AppArmorProfile}
	for _, label := range labels {
		list = append(list, "ptrace peer="+label, "signal send peer="+label)
	}

	for _, path := range hidden {
		list = append(list, "deny "+path+" klrwx")
	}

	// Writable in /proc are the directories of processes, and the limits of shared memory.
	list = append(list, "deny /proc/* w", "deny /proc/[^1-9s]** w")
	for _, pattern := range except("/proc/s", "ys/kernel/shm") {
		list = append(list, "deny "+pattern+" w")
	}

	for _, pattern := range except("/sys/", "fs/cgroup") {
		list = append(list, "deny "+pattern+" klwx")
	}
	return list
}

// except returns patterns for the paths that begin with base, but don't go on with rest. AppArmor has no exceptions to a denial.
func except(base, rest string) (patterns []string) {
	for i := range len(rest) {
		common := base + rest[:i]
		patterns = append(patterns, common, fmt.Sprintf("%s[^%c]**", common, rest[i]))
	}
	return patterns
}

// source returns a profile with these rules, for this machine's apparmor_parser.
func source(rules []string) string {
	var b strings.Builder
	if _, err := os.Stat("/etc/apparmor.d/" + abi); err == nil { // AppArmor 2 has none
		fmt.Fprintf(&b, "abi <%s>,\n", abi)
	}

	b.WriteString("include if exists <tunables/global>\n")
	fmt.Fprintf(&b, "profile %s flags=(attach_disconnected,mediate_deleted) {\n", AppArmorProfile)
	b.WriteString("include if exists <abstractions/base>\n")
	for _, rule := range rules {
		b.WriteString(rule + ",\n")
	}
	b.WriteString("}\n")
	return b.String()
}
