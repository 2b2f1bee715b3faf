//go:build system

package linux_test

import (
	"os"
	"os/exec"
	"testing"

	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack/linux"
)

// The test runs itself on a machine with an empty /run: directly, and in a service's mount namespace.
func TestNamespacesAreSharedWithIPRoute(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("mount namespaces need root")
	}
	if machine := os.Getenv("TEST_MACHINE"); machine != "" {
		const path = linux.DefaultNamespaces + "/pod"
		fd, _, err := linux.MakeNamespace(path)
		check(t, err)
		unix.Close(fd)
		check(t, exec.Command("nsenter", "--mount="+machine, "sh", "-c", "ip netns add other && ip -n pod link").Run())
		check(t, linux.RemoveNamespace(path))
		return
	}
	for _, start := range []string{"", "mount --make-shared /run; STARLING_MOUNT_NAMESPACE=$TEST_MACHINE unshare -m --propagation slave"} {
		script := "mount -t tmpfs run /run; export TEST_MACHINE=/proc/$$/ns/mnt; " + start + ` "$@"; true`
		if out, err := exec.Command("unshare", "-m", "sh", "-ec", script, "sh", os.Args[0], "-test.run="+t.Name()).CombinedOutput(); err != nil {
			t.Errorf("%q: %v\n%s", start, err, out)
		}
	}
}
