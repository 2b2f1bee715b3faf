package text

import (
	apiv1 "starling.dev/starling/api/v1"
)

// findingsOf returns the findings of an answer. Older peers send only their sentences.
func findingsOf(w *apiv1.WhyResponse) (list []*apiv1.Finding) {
	if len(w.GetFindings()) > 0 {
		return w.GetFindings()
	}
	for _, f := range w.GetBeside() {
		list = append(list, &apiv1.Finding{Rule: f.GetSentence(), Remedy: f.GetFix()})
	}
	return list
}
