package machine

import (
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/api"
)

func TestMistakesInTheMetricsPortAreNamed(t *testing.T) {
	for want, f := range map[string]api.Fields{
		"":                           {fieldMetricsAllow: api.List("192.0.2.0/24", "::1", "namespace/ops"), fieldMetricsPort: "9100"},
		"write namespace/NAME":       {fieldMetricsAllow: api.List("monitoring")},
		"names no namespace":         {fieldMetricsAllow: api.List("namespace/")},
		"join addresses into ranges": {fieldMetricsAllow: api.List(strings.Fields(strings.Repeat("::1 ", maxAllowed+1))...)},
	} {
		var said string
		checkMetrics(f, func(_, format string, args ...any) { said += fmt.Sprintf(format, args...) })
		if !strings.Contains(said, want) || (want == "") != (said == "") {
			t.Errorf("%v: %q, want %q", f, said, want)
		}
	}
}
