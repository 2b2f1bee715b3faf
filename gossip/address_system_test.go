//go:build system

package gossip

import (
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

// While the network is restarted, a machine has only what its loopback interface has.
func TestAddressStaysWhileTheNetworkRestarts(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("network namespaces need root")
	}
	runtime.LockOSThread() // and never unlock, so that the thread ends with the test
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Fatal(err)
	}
	a := newAdvertised(netip.Addr{}, netip.Addr{}, hostAddresses{})
	for _, step := range []string{
		"ip link set lo up; ip address add fd00::1/128 dev lo; ip link add eth0 type veth peer name x; ip link set eth0 up; ip address add 192.0.2.7/24 dev eth0",
		"ip address flush dev eth0",
	} {
		if out, err := exec.Command("sh", "-ec", step).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		if _, err := a.choose(nil); err != nil || a.current() != netip.MustParseAddr("192.0.2.7") {
			t.Errorf("after %q: %v, %v", step, a.current(), err)
		}
	}
}
