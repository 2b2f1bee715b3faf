package diagnose

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle/finding"
)

func TestDoctorLeavesOutEvidenceAboutItsMachine(t *testing.T) {
	for layer, want := range map[finding.Layer]bool{finding.Harm: true, finding.Fact: false, finding.Evidence: false} {
		f := finding.Finding{Object: api.Key{Kind: "Machine", Name: "m1"}, Severity: finding.Notice, Layer: layer}
		if got := concernsDoctor(kinds.Catalog(), f); got != want {
			t.Errorf("layer %s: got %v, want %v", layer, got, want)
		}
	}
}
