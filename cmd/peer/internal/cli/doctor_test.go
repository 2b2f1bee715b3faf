package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestDoctorFixesOnlyWithConsent(t *testing.T) {
	for _, tt := range []struct {
		flags, answer string
		fixes         bool
	}{
		{"", "y\n", false},
		{"--fix", "", false},
		{"--fix", "\n", false},
		{"--fix", "no\n", false},
		{"--fix", "y\n", true},
		{"--fix --yes", "", true},
	} {
		file := filepath.Join(t.TempDir(), "rules")
		f := &fake{doctor: func() (*apiv1.DoctorResponse, error) {
			if _, err := os.Stat(file); err == nil {
				return &apiv1.DoctorResponse{}, nil
			}
			closed := &apiv1.Finding{What: "firewall", Fix: "printf open >>" + file}
			return &apiv1.DoctorResponse{Findings: []*apiv1.Finding{closed, closed}}, nil
		}}

		o := execute(t, f.serve(t), typed{args: strings.Fields("doctor " + tt.flags), in: strings.NewReader(tt.answer)})
		if rules, _ := os.ReadFile(file); (string(rules) == "open") != tt.fixes || (o.code == 0) != tt.fixes {
			t.Errorf("%q, answered with %q: the rules are %q; %+v", tt.flags, tt.answer, rules, o)
		}
		if tt.flags != "" && !strings.Contains(o.errs, "printf open") {
			t.Errorf("%q doesn't show the commands: %+v", tt.flags, o)
		}
	}
}
