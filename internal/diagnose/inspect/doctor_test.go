package inspect

import (
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds"
)

func TestDoctorLeavesOutEvidenceAboutItsMachine(t *testing.T) {
	for evidence, want := range map[string]bool{"": true, "true": false, "why": false} {
		f := &apiv1.Finding{
			Object: &apiv1.Key{Kind: "Machine", Name: "m1"}, Severity: "notice", Figures: map[string]string{"evidence": evidence},
		}
		if got := concernsDoctor(kinds.Catalog(), f); got != want {
			t.Errorf("evidence %q: got %v", evidence, got)
		}
	}
}
