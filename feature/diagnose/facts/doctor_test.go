package facts

import (
	"testing"
	"testing/fstest"

	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack/linux"
)

func TestMissingMemoryCgroupIsFound(t *testing.T) {
	for name, tt := range map[string]struct {
		root fstest.MapFS
		want int
	}{
		"Debian":          {fstest.MapFS{"cgroup.controllers": {Data: []byte("cpuset cpu io memory pids\n")}}, 0},
		"Raspberry Pi OS": {fstest.MapFS{"cgroup.controllers": {Data: []byte("cpuset cpu io pids\n")}}, 1},
		"v1":              {fstest.MapFS{"memory/tasks": {}, "cpu/tasks": {}}, 0},
		"v1 without it":   {fstest.MapFS{"cpu/tasks": {}}, 1},
	} {
		if got := cgroupFindings(tt.root); len(got) != tt.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestAFaultOfTheNetworkExplainsItsEffects(t *testing.T) {
	for fault, want := range map[linux.Finding]finding.Symptoms{
		{Check: "forwarding", CutsOff: true}:             finding.Unreachable | finding.Slow,
		{Check: "mtu", Other: "m2"}:                      finding.Unreachable | finding.Slow,
		{Check: "firewall", Lookups: true}:               finding.Failing,
		{Check: "firewall", Sites: true}:                 0,
		{Check: "forwarding", CutsOff: true, IPv4: true}: 0,
	} {
		if got := networkFindings([]linux.Finding{fault})[0].Explains; got != want {
			t.Errorf("%+v explains %q, want %q", fault, got, want)
		}
	}
}
