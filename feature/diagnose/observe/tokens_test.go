package observe

import (
	"slices"
	"testing"

	"starling.dev/starling/lifecycle/finding"
)

func TestATokenThatSeveralMachinesReportHasOneCause(t *testing.T) {
	for severity, want := range map[finding.Severity][]string{
		finding.Warning: {"m2 token/ci", "m3 token/ci"},
		finding.Notice:  {"m2 token/ci"},
	} {
		var all []finding.Finding
		for _, machine := range []string{"m1", "m2", "m3"} {
			all = append(all, finding.Finding{
				Code: finding.TokenEnding, Severity: severity, Machine: machine, Details: finding.Details{Check: "ci"},
			})
		}

		var got []string
		for _, f := range oncePerToken(all, func(machine string) bool { return machine == "m1" }) {
			got = append(got, f.Machine+" "+f.Root.ID)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", severity, got, want)
		}
	}
}
