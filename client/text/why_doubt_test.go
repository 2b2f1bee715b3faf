package text

import (
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestWhyBeginsWithFailingRequests(t *testing.T) {
	got := Style{}.Why(&apiv1.WhyResponse{Verdict: "converged", Severity: "notice", Findings: []*apiv1.Finding{
		{Severity: "notice", Rule: "it was restarted"},
		{Severity: "notice", Rule: "half fail", Figures: map[string]string{"doubt": "true"}},
	}})
	if !strings.HasPrefix(got, "notice: half fail\nalso: it was restarted\nits verdict is converged") {
		t.Error(got)
	}
}
