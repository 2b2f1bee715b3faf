package diagnose

import (
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
)

func TestTunnelIsJudged(t *testing.T) {
	well, late, never := 3*time.Second, 5*time.Minute, time.Duration(-1)
	says := func(name string, heard time.Duration) side {
		return side{machine: name, has: true, port: 51820, heard: heard, lately: heard == well}
	}
	mute := side{machine: "m2", problem: "it is silent"}
	for _, c := range []struct {
		here, there   side
		fault, remedy string // prefixes of the results
	}{
		{says("m1", well), says("m2", well), "", ""},
		{says("m1", well), mute, "", ""},
		{says("m1", never), mute, "the tunnel between m1 and m2 fails: m1 has never received anything from m2; m2 did not report its side: it is silent", "Allow UDP to port 51820 between"},
		{says("m1", late), says("m2", well), "the tunnel between m1 and m2 fails on the side of m1: m1 has received nothing from m2 for 5m0s, although m2 hears m1", "Allow UDP to port 51820 of m1."},
		{says("m1", well), says("m2", never), "the tunnel between m1 and m2 fails on the side of m2: m2 has never received anything from m1, although m1 hears m2", "Allow UDP to port 51820 of m2."},
		{says("m1", never), says("m2", late), "the tunnel between m1 and m2 fails on both sides: m1 has never", "Allow UDP to port 51820 between m1 and m2."},
		{says("m1", never), side{machine: "m2"}, "the tunnel between m1 and m2 fails on the side of m2, which has no tunnel to m1", "See `peer why machine/m2`."},
		{side{machine: "m1"}, says("m2", well), "m1 has no tunnel to m2 yet", ""},
		{side{machine: "m1", problem: "it is silent"}, says("m2", well), "m1 can't read the state of its tunnel to m2: it is silent", ""},
	} {
		fault, remedy := judge(c.here, c.there)
		if !strings.HasPrefix(fault, c.fault) || !strings.HasPrefix(remedy, c.remedy) || c.fault == "" && fault != "" || c.remedy == "" && remedy != "" {
			t.Errorf("%+v\n%+v\ngot  %q %q\nwant %q %q", c.here, c.there, fault, remedy, c.fault, c.remedy)
		}
	}
}

func TestCarriedTunnelsAreNamedByCarrier(t *testing.T) {
	all := &apiv1.TunnelsResponse{Port: 51820, Tunnels: []*apiv1.Tunnel{
		{Machine: "m1", Heard: true},
		{Machine: "m3", Heard: true, Forwarded: true, Carrier: "m1"},
		{Machine: "m4", Heard: true, Forwarded: true, Carrier: "m1"},
		{Machine: "m5", Heard: true, Forwarded: true},
		{Machine: "silent", Forwarded: true, Carrier: "m1"},
	}}
	var got []string
	for _, f := range carriedTunnels(api.Key{Kind: "Machine", Name: "m2"}, all) {
		got = append(got, f.Sentence)
	}
	want := []string{
		"the pods' traffic from m2 to m5 travels through a TCP connection, because UDP does not arrive",
		"the pods' traffic from m2 to m3, m4 is carried by m1, which can't read it",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
