package daemon

import (
	"testing"

	"starling.dev/starling/internal/finding"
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
