package network

import (
	"fmt"
	"slices"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/service"
	"starling.dev/starling/lifecycle/finding"
)

var noSuchPort = rules.Rule[Attempt]{
	Kind: "Service", Code: service.NoSuchPort,
	Means: "A pod keeps connecting to a TCP port that a service or a pod does not have. The client has the finding, for 2 minutes.",
	Judge: func(a Attempt) []finding.Finding {
		r := a.Reset
		if r == nil || len(r.Declared) == 0 || slices.Contains(r.Declared, r.Port) {
			return nil
		}
		return []finding.Finding{{
			Object: r.From, Severity: finding.Warning, Explains: finding.Failing, Details: finding.Details{To: r.To.String()},
			Figures:  map[string]string{"port": fmt.Sprint(r.Port)},
			Sentence: fmt.Sprintf("its connections to TCP port %d of %s are refused; the ports there are %s", r.Port, r.To, listPorts(r.Declared)),
			Remedy:   finding.Advise("Correct the port in the client's settings, or add it to the ports of %s and serve it there.", r.To),
		}}
	},
}
