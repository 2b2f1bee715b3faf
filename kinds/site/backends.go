package site

import (
	"slices"

	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// failingInFront implements [lifecycle.Explainer.Affects]. It tells `why` of a backend about the requests to it that fail. They
// remain the site's problem.
func failingInFront(s *lifecycle.Scene, of lifecycle.Subject) (list []finding.Finding) {
	key := of.Object.Key
	if !s.Asked || (key.Kind != "Deployment" && key.Kind != "Service") {
		return nil
	}

	hasFindings := func(o lifecycle.Outline) bool { return o.Key.Namespace == key.Namespace && len(s.Observed(o.Key)) > 0 }
	for o := range s.Cluster.Find(table.Name, hasFindings) {
		if o.Deleted {
			continue
		}
		for _, f := range s.Observed(o.Key) {
			if f.Severity >= finding.Warning && slices.Contains(f.Backends, key.Name) {
				f.Severity, f.Layer, f.Explains = finding.Notice, finding.Cause, 0
				f.Remedy = finding.Run("Ask %s.", "peer why "+o.Key.String())
				list = append(list, f)
			}
		}
	}
	return list
}
