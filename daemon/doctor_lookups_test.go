package daemon

import (
	"testing"

	"starling.dev/starling/internal/finding"
	"starling.dev/starling/netstack/linux"
)

func TestAFirewallThatDropsDNSExplainsFailedLookups(t *testing.T) {
	for dropped, want := range map[string]string{"DNS queries of pods (UDP port 53)": finding.ExplainsLookups, "requests to sites": ""} {
		found := networkFindings([]linux.Finding{{Check: "firewall", Problem: "rule 1 drops " + dropped}})
		if got := found[0].GetFigures()[finding.FigureExplains]; got != want {
			t.Errorf("%s: got %q, want %q", dropped, got, want)
		}
	}
}
