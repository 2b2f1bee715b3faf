package checks

import (
	"slices"
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/observe"
)

// reads compares findings with the text that a user reads.
func reads(t *testing.T, found []*apiv1.Finding, want ...string) {
	t.Helper()
	var got []string
	for _, f := range found {
		d := observe.Decode(f)
		got = append(got, d.Severity.String()+": "+d.Sentence+". "+d.Remedy.Text)
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

// mentions checks that findings have all the parts. One that begins with "!" must be missing.
func mentions(t *testing.T, found []*apiv1.Finding, parts ...string) {
	t.Helper()
	got := ""
	for _, f := range found {
		got += f.GetSeverity() + ": " + f.GetRule() + ". " + f.GetRemedy() + "\n"
	}
	for _, part := range parts {
		if text, absent := strings.CutPrefix(part, "!"); strings.Contains(got, text) == absent {
			t.Errorf("want %q in %q", part, got)
		}
	}
}
