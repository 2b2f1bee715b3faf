package daemon

import (
	"slices"
	"testing"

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
