package gossip

import (
	"errors"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"testing"
	"time"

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

func TestPublicAddressesAreAnnouncedOnlyAcrossPlaces(t *testing.T) {
	ip, at := netip.MustParseAddr, netip.MustParseAddrPort
	host := &fakeHost{routes: map[string]string{anywhere4.String(): "192.0.0.4", anywhere6.String(): "2001:db8:1::6"}}
	a := &advertised{host: host, addr: ip("10.0.0.6")}
	for name, c := range map[string]struct {
		other Known
		want  string
	}{
		"one LAN":          {Known{Addr: at("10.0.0.5:7946")}, ""},
		"a NAT":            {Known{Addr: at("192.168.1.2:7946"), Seen: ip("198.51.100.1")}, "2001:db8:1::6"},
		"a public machine": {Known{Addr: at("198.51.100.1:7946")}, "2001:db8:1::6"},
		"the other family": {Known{Addr: at("[fd00::2]:7946")}, "2001:db8:1::6"},
	} {
		c.other.ID = keyID(2)
		if got := a.also(newTable(keyID(1), []Known{c.other}, time.Now)).line(); got != c.want {
			t.Errorf("%s: announces %q, want %q", name, got, c.want)
		}
	}
}

func TestOnlyOnePublicAddressOfEachFamilyIsBelieved(t *testing.T) {
	m, err := parseMeta("10.0.0.6:7946\n7947\nm\n\n\n127.0.0.1 10.0.0.1 ff02::1 x 203.0.113.6 203.0.113.7 2001:db8::6%eth0 2001:db8::7")
	if got := m.Also.line(); err != nil || got != "203.0.113.6 2001:db8::7" || m.Seen.IsValid() {
		t.Errorf("got %q, seen at %v, %v", got, m.Seen, err)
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

// The home has public IPv6 addresses and no NAT, but a firewall.
func TestTokensNameFrontsOutsideTheOwnPrefixFirst(t *testing.T) {
	at := netip.MustParseAddrPort
	m := &Membership{table: newTable(keyID(1), nil, time.Now), where: at("[2001:db8:1::1]:7946"), cfg: MembershipConfig{Paths: &Paths{}}}
	for i, address := range []string{"[2001:db8:1::2]:7946", "[2001:db8:1:1::3]:7946", "[2001:db8:2::4]:7946", "203.0.113.5:7946"} {
		m.table.report(Member{ID: crdt.MachineID{byte(i + 2)}, Addr: at(address), StreamPort: 7947}, true)
	}
	otherHome, rented := crdt.MachineID{4}, crdt.MachineID{5}
	m.cfg.Paths.routes.update(otherHome, func(r *route) { r.indirect, r.undialable = true, true })
	m.cfg.Paths.routes.update(rented, func(r *route) { r.address = "[2001:db8:5::5]:27947" })
	isManager := func(id crdt.MachineID) bool { return id != rented }

	want := []netip.AddrPort{at("203.0.113.5:7947"), at("[2001:db8:5::5]:27947"), at("[2001:db8:1::2]:7947")}
	if got := FrontAddrs(m, isManager); !slices.Equal(got, want) {
		t.Errorf("tokens name %v, want %v", got, want)
	}
	if got := Fronts(m, isManager); len(got) == 0 || got[0].ID != rented {
		t.Errorf("it stays connected to %v", got)
	}
}
