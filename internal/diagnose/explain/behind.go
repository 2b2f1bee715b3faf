package explain

import (
	"slices"
	"strings"

	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/peer/engine"
)

// withCause continues a vague finding of an object with its likely cause, and gives it the remedy for that. A problem needs this,
// since it is shown without the object's other findings. Code, severity and witness stay.
func withCause(e *Explainer, s engine.Seen, f finding.Finding) finding.Finding {
	if f.Figures[finding.FigureVague] == "" {
		return f
	}
	if cause, ok := f.LikelyCause(e.Findings(s.Object.Key), findingsBehind(e, s, f)); ok {
		f.Sentence, f.Remedy = f.Sentence+"; the likely cause: "+cause.Sentence, cause.Remedy
	}
	return f
}

// findingsBehind returns the findings of the objects that do the part of an object's work that a finding is about.
func findingsBehind(e *Explainer, s engine.Seen, f finding.Finding) (list []finding.Finding) {
	names := strings.Fields(f.Figures[finding.FigureBehind])
	for _, group := range e.supports(s) {
		for _, key := range group.Keys {
			if len(names) == 0 || slices.Contains(names, key.Name) {
				list = append(list, e.Findings(key)...)
			}
		}
	}
	return list
}
