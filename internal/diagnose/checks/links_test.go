package checks

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
)

func TestUnusualLinksAreNamed(t *testing.T) {
	if found := (Links{Self: "m1"}).Check(); len(found) > 0 {
		t.Errorf("on a LAN: %v", found)
	}

	links := Links{
		Self: "m1", Carried: []Carried{{"m5", "r2"}, {"m4", "r1"}, {"m3", "r1"}}, Undialable: []string{"d", "c", "b", "a"}, NoUDP: []string{"m2"},
		NoTunnel: []string{"m3"},
	}
	var got []string
	for _, f := range links.Check() {
		got = append(got, f.GetSeverity()+" "+f.GetCode()+": "+f.GetRule())
	}

	want := []string{
		"warning LinkWithoutTunnel: pods on m1 can't reach those on m3: a NAT is in between, and there is no tunnel",
		"notice LinkCarried: m1 reaches m3 and m4 only through r1, which carries the connections and can't read them",
		"notice LinkCarried: m1 reaches m5 only through r2, which carries the connections and can't read them",
		"notice LinkOneWay: m1 can't dial a and b and c and others, so it asks to be called back",
		"notice LinkWithoutUDP: UDP packets from m1 don't arrive at m2, so its probes use the connection",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestStalledHandshakeHasItsRemedy(t *testing.T) {
	found := Links{Self: "m1", Stalled: []string{"front"}, StallRemedy: "clamp"}.Check()
	if len(found) != 1 || found[0].Rule != "TCP connects from m1 to front, but the handshake times out" || found[0].Remedy != "clamp" {
		t.Errorf("got %v", found)
	}
}

func TestWrongAdvertisedAddressIsNamed(t *testing.T) {
	wrong := Misdirected{To: "m2", Advertised: netip.MustParseAddr("10.0.2.15"), Found: netip.MustParseAddr("192.0.2.2")}
	found := Links{Self: "m1", Misdirected: []Misdirected{wrong}}.Check()
	if len(found) != 1 || !strings.Contains(found[0].GetRule(), "advertises 10.0.2.15") ||
		!strings.Contains(found[0].GetRemedy(), "--advertise 192.0.2.2") {
		t.Errorf("got %v", found)
	}
}
