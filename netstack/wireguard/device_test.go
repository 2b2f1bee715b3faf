package wireguard

import (
	"net/netip"
	"strings"
	"testing"
	"time"
)

// TestPlan shows that plan sets an endpoint if the device has none, if the machine has moved away from it, or if
// an adopted tunnel is dead.
func TestPlan(t *testing.T) {
	now := time.Unix(1000, 0)
	key, err := NewKey()
	check(t, err)
	at, moved := netip.MustParseAddrPort("10.0.0.1:51820"), netip.MustParseAddrPort("10.0.0.9:51820")
	learned := netip.MustParseAddrPort("203.0.113.1:4444")
	want, before := map[Key]Peer{key: {Public: key, Endpoint: at}}, map[Key]Peer{key: {Public: key, Endpoint: moved}}
	for name, c := range map[string]struct {
		have   []state
		before map[Key]Peer
		want   netip.AddrPort
	}{
		"new":                  {nil, nil, at},
		"no endpoint":          {[]state{{Public: key}}, want, at},
		"learned, alive":       {[]state{{Public: key, Endpoint: learned, Handshake: now.Add(-time.Minute)}}, want, netip.AddrPort{}},
		"adopted, alive":       {[]state{{Public: key, Endpoint: learned, Handshake: now.Add(-time.Minute)}}, nil, netip.AddrPort{}},
		"adopted, dead":        {[]state{{Public: key, Endpoint: learned, Handshake: now.Add(-time.Hour)}}, nil, at},
		"chosen, no handshake": {[]state{{Public: key, Endpoint: learned}}, want, netip.AddrPort{}},
		"moved":                {[]state{{Public: key, Endpoint: moved, Handshake: now}}, before, at},
		"moved behind its NAT": {[]state{{Public: key, Endpoint: learned, Handshake: now}}, before, netip.AddrPort{}},
	} {
		got := plan(c.have, c.before, want, now)
		if len(got) != 1 || got[0].Endpoint != c.want || got[0].Remove {
			t.Errorf("%s: %+v, want endpoint %v", name, got, c.want)
		}
	}
	gone := plan([]state{{Public: key}}, want, nil, now)
	if len(gone) != 1 || !gone[0].Remove {
		t.Errorf("a peer that is not wanted: %+v", gone)
	}
	// Both kinds of device get the same configuration.
	c := []change{{Public: key, Endpoint: at, Prefixes: []netip.Prefix{netip.MustParsePrefix("fd00:1::/96")}}, {Public: key, Remove: true}}
	peers := kernelPeers(c)
	if peers[0].Endpoint.String() != at.String() || peers[0].AllowedIPs[0].String() != "fd00:1::/96" || !peers[1].Remove {
		t.Errorf("%+v", peers)
	}
	text := settings(key, c)
	if !strings.Contains(text, "endpoint=10.0.0.1:51820\n") || !strings.Contains(text, "allowed_ip=fd00:1::/96\n") ||
		!strings.Contains(text, "remove=true\n") {
		t.Error(text)
	}
}

func TestParsePeers(t *testing.T) {
	key := strings.Repeat("ab", 32)
	got, err := parsePeers("private_key=" + key + "\nlisten_port=51820\npublic_key=" + key + "\nendpoint=[fd00::1]:4\n" +
		"last_handshake_time_sec=12\nlast_handshake_time_nsec=5\ntx_bytes=7\nrx_bytes=9\nallowed_ip=fd00::/96\npublic_key=" + key + "\nlast_handshake_time_sec=0\n")
	if err != nil || len(got) != 2 || got[0].Sent != 7 || got[0].Received != 9 || got[0].Endpoint.String() != "[fd00::1]:4" ||
		!got[0].Handshake.Equal(time.Unix(12, 0)) || !got[1].Handshake.IsZero() {
		t.Errorf("%+v, %v", got, err)
	}
	if _, err := parsePeers("public_key=zz\n"); err == nil {
		t.Error("nonsense was read")
	}
}
