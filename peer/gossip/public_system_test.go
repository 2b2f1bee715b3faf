//go:build system

package gossip

import (
	"errors"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"testing"

	"starling.dev/starling/crdt"
)

// inNamespace reports whether the test runs in a network namespace of its own. If not, it runs the test there, after a script.
func inNamespace(t *testing.T, script string) bool {
	const mark = "STARLING_TEST_NAMESPACE"
	if os.Getenv(mark) != "" {
		return true
	}
	if os.Geteuid() != 0 {
		t.Skip("network namespaces need root")
	}

	cmd := exec.CommandContext(t.Context(), "sh", "-ec", "ip link set lo up; "+script+`; exec "$0" -test.run "^$1\$"`, os.Args[0], t.Name())
	cmd.Env = append(os.Environ(), mark+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
	return false
}

// The second rented machine has joined over its provider's private network, which the home can't dial.
func TestHomeDialsRentedMachineAtItsPublicAddress(t *testing.T) {
	if !inNamespace(t, "ip address add 203.0.113.6/32 dev lo") {
		return
	}
	public := netip.MustParseAddr("203.0.113.6")
	first := startNode(t, 1, nil)
	second := startNode(t, 2, func(c *MembershipConfig) {
		c.Bind, c.Known = netip.MustParseAddrPort("0.0.0.0:0"), []Known{first.row()}
		c.host = &fakeHost{
			own: []string{"10.0.0.6", "203.0.113.6"}, routes: map[string]string{"127.0.0.1": "10.0.0.6", "default": "203.0.113.6"},
		}
	})
	at := forward(t, netip.AddrPortFrom(public, second.stream.Port()).String(), second.stream)
	home := startNode(t, 3, func(c *MembershipConfig) { c.Known = []Known{first.row()} })
	SeenAt(home.Membership, Sighting{Addr: netip.MustParseAddr("198.51.100.1")})

	home.wait(t, "the home knows the public address", func() bool {
		return slices.ContainsFunc(home.seen[keyID(2)], func(m Member) bool { return m.Public() == public })
	})
	c, err := (&dial{t: home.stream.Transport, id: keyID(2)}).direct(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if got := c.RemoteAddr().String(); got != at.String() {
		t.Errorf("found it at %s", got)
	}
}

// `peer why` tells a dead peer by the refusal of all its addresses.
func TestAddressOfAMissingFamilyDoesNotHideARefusal(t *testing.T) {
	if !inNamespace(t, "true") {
		return
	}
	s := startStream(t, 1, &book{}, everyone, func(c *TransportConfig) {
		c.Lookup = func(crdt.MachineID) []string { return []string{nowhere, "[2001:db8::6]:7947"} }
	})
	if _, err := s.DialGossip(t.Context(), keyID(2)); !errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ENETUNREACH) {
		t.Errorf("got %v", err)
	}
}
