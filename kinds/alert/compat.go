package alert

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/features"
	"starling.dev/starling/lifecycle"
)

// oldSenders reports a manager that has joined with an earlier release, or has gone back to one.
func oldSenders(s *lifecycle.Scene, key api.Key) []finding.Finding {
	for _, m := range s.Cluster.Objects("Machine") {
		name := m.Key.Name
		if s.Cluster.Belongs(name) && !s.Cluster.Member(name).Untrusted && features.Lacks(m.Status(), features.Operations) {
			return []finding.Finding{{
				Code: senderTooOld, Severity: finding.Warning, Machine: name,
				Sentence: fmt.Sprintf("%s is not sent while it falls to %s, whose release lacks alerts", key, name),
				Remedy:   finding.Run("Run %s.", "peer upgrade"),
			}}
		}
	}
	return nil
}
