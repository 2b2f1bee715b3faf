package gossip

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/crdt"
)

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
