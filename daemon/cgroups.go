package daemon

import (
	"io/fs"
	"slices"
	"strings"

	apiv1 "starling.dev/starling/api/v1"
)

// cgroupRoot is where the kernel's cgroups are mounted.
const cgroupRoot = "/sys/fs/cgroup"

// cgroupFindings reports a kernel without the memory controller, as Raspberry Pi OS boots it.
func cgroupFindings(root fs.FS) []*apiv1.Finding {
	controllers, _ := fs.ReadFile(root, "cgroup.controllers") // cgroup v1 has a directory for each instead
	if _, err := fs.Stat(root, "memory/tasks"); err == nil || slices.Contains(strings.Fields(string(controllers)), "memory") {
		return nil
	}
	return []*apiv1.Finding{{
		What: "cgroup", Rule: "the kernel's memory cgroup is off, so pods with a memory limit can't start",
		Remedy: "add cgroup_enable=memory to the kernel's command line (on Raspberry Pi OS, the one line of /boot/firmware/cmdline.txt), " +
			"and reboot",
	}}
}
