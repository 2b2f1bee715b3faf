package explain

import (
	"slices"
	"time"

	"starling.dev/starling/internal/finding"
	"starling.dev/starling/peer/engine"
)

// Survey holds the problems of some objects, and says where further ones may be hidden.
type Survey struct {
	Problems []Problem
	// Took is how long the core was busy with the survey. The caller of [NewSurvey] sets it.
	Took time.Duration

	// unheard holds the machines that are silent, or whose findings are not available.
	unheard map[string]bool
	// obscured holds the objects for which such a machine works, and everywhere those for which all machines do, by key.
	obscured, everywhere map[string]bool
}

// NewSurvey returns the survey of some objects.
func NewSurvey(e *Explainer, all []engine.Seen) Survey {
	s := Survey{Problems: Problems(e, all), unheard: map[string]bool{}, obscured: map[string]bool{}, everywhere: map[string]bool{}}
	for _, m := range e.core.Members() {
		mute := slices.ContainsFunc(e.observed[machineKey(m.Name)], func(f finding.Finding) bool { return f.Code == finding.ChecksUnavailable })
		if !m.Reached || mute {
			s.unheard[m.Name] = true
		}
	}
	if len(s.unheard) == 0 {
		return s
	}

	for _, seen := range all {
		key := seen.Object.Key
		if OwnerOf(seen) != key || seen.Object.Deleted || Expelled(e.core, key) {
			continue
		}

		related := e.related(key)
		s.obscured[key.String()] = slices.ContainsFunc(related, func(r engine.Seen) bool {
			return !r.Object.Deleted && s.unheard[r.Kind.MachineOf(r.Object)]
		})
		s.everywhere[key.String()] = seen.Kind.Explainer.Everywhere || seen.Kind.Explainer.Observed
	}
	return s
}

// Hides reports whether an object may have a problem that the survey lacks. witness is the machine that has observed the problem
// earlier, or "".
func (s Survey) Hides(object, witness string) bool {
	return s.obscured[object] || (s.everywhere[object] && s.unheard[witness])
}
