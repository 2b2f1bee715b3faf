package facts

import (
	"slices"
	"testing"
	"testing/fstest"

	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/netstack/linux"
)

func TestAFirewallThatDropsDNSExplainsFailedLookups(t *testing.T) {
	for dropped, want := range map[bool]string{true: finding.ExplainsLookups, false: ""} {
		found := networkFindings([]linux.Finding{{Check: "firewall", Lookups: dropped}})
		if got := found[0].GetFigures()[finding.FigureExplains]; got != want {
			t.Errorf("lookups dropped: %t: got %q, want %q", dropped, got, want)
		}
	}
}

func TestAFaultOfTheNetworkExplainsItsEffects(t *testing.T) {
	for _, c := range []struct {
		fault linux.Finding
		want  []string
	}{
		{linux.Finding{Check: "forwarding", CutsOff: true}, []string{"timeout", "unreachable", "unanswered"}},
		{linux.Finding{Check: "firewall", CutsOff: true, Lookups: true}, []string{"name", "timeout", "unreachable", "unanswered"}},
		{linux.Finding{Check: "mtu", Other: "m2"}, []string{"timeout", "unreachable"}},
		{linux.Finding{Check: "firewall", Sites: true}, nil},
		{linux.Finding{Check: "forwarding", CutsOff: true, IPv4: true}, nil},
	} {
		reason := finding.Finding{Figures: networkFindings([]linux.Finding{c.fault})[0].GetFigures()}
		got := slices.DeleteFunc([]string{"name", "timeout", "unreachable", "unanswered", "space"}, func(cause string) bool {
			return !reason.HasCauseOf(finding.Finding{Figures: map[string]string{finding.FigureCause: cause}})
		})
		if !slices.Equal(got, c.want) {
			t.Errorf("%+v explains %v, want %v", c.fault, got, c.want)
		}
	}
}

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
