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

// While the network is restarted, a machine has only the addresses of its loopback interface and of the peer's own links.
func TestAddressStaysWhileTheNetworkRestarts(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("network namespaces need root")
	}
	runtime.LockOSThread() // and never unlock, so that the thread ends with the test
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Fatal(err)
	}
	a := newAdvertised(netip.Addr{}, netip.Addr{}, hostAddresses{overlay: netip.MustParsePrefix("fd00::/48")})
	others := addrs([]string{"192.0.2.9", "2001:db8::9"})
	for _, step := range []string{
		"ip link set lo up; ip address add fd00::1/128 dev lo; ip link add eth0 type veth peer name x; ip link set eth0 up; ip address add 192.0.2.7/24 dev eth0",
		"ip address flush dev eth0",
		"ip tuntap add slnat64 mode tun; ip link set slnat64 up; ip address add 10.62.0.1/32 dev slnat64; ip address add 192.0.0.7/32 dev lo",
		"ip route add default dev eth0", // the kernel now takes one of these as the source
		"ip link set x up; ip address del 192.0.0.7/32 dev lo; ip -6 route add default dev eth0",
	} {
		if out, err := exec.Command("sh", "-ec", step).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		if _, err := a.choose(others); err != nil || a.current() != netip.MustParseAddr("192.0.2.7") {
			t.Errorf("after %q: %v, %v", step, a.current(), err)
		}
	}
}

func TestVisitorsGetNoPrivacyAddress(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("network namespaces need root")
	}
	runtime.LockOSThread() // and never unlock, so that the thread ends with the test
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Fatal(err)
	}
	const setup = `ip link add eth0 type veth peer name x
		echo 2 > /proc/sys/net/ipv6/conf/eth0/use_tempaddr; echo 0 > /proc/sys/net/ipv6/conf/eth0/accept_dad
		ip link set x up; ip link set eth0 up; ip address add 2001:db8:1::7/64 dev eth0 mngtmpaddr nodad; ip -6 route add default dev eth0
		until ip -6 address show dev eth0 temporary -tentative | grep -q inet6; do :; done`
	if out, err := exec.CommandContext(t.Context(), "timeout", "60", "sh", "-ec", setup).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	stable := netip.MustParseAddr("2001:db8:1::7")
	a := newAdvertised(netip.Addr{}, netip.Addr{}, hostAddresses{})
	if _, err := a.choose(addrs([]string{"2001:db8:2::9"})); err != nil || a.current() == stable {
		t.Fatalf("it advertises %v (%v), want a privacy address", a.current(), err)
	}
	if got := a.outside(); len(got) != 1 || got[0] != stable {
		t.Errorf("got %v, want %v", got, stable)
	}
}
