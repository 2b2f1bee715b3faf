package explain

import (
	"slices"
	"time"

	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer/engine"
)

// Survey holds the problems of some objects, and says where further ones may be hidden.
type Survey struct {
	Problems []finding.Problem
	// Took is how long the core was busy with the survey. The caller of [NewSurvey] sets it.
	Took time.Duration

	// unheard holds the machines that are silent, or whose findings are not available.
	unheard map[string]bool
	// members holds the machines with the rank member.
	members map[string]bool
	// obscured holds the objects for which a silent machine works, and unchecked those for which an unheard one may, by key.
	obscured, unchecked map[string]bool
}

// NewSurvey returns the survey of some objects.
func NewSurvey(e *Explainer, all []engine.Seen) Survey {
	s := Survey{Problems: Problems(e, all), unheard: map[string]bool{}, obscured: map[string]bool{}, unchecked: map[string]bool{}}
	s.members = map[string]bool{}
	silent := map[string]bool{}
	for _, m := range e.core.Members() {
		s.members[m.Name] = m.Member
		mute := slices.ContainsFunc(e.observed[machineKey(m.Name)], func(f finding.Finding) bool { return f.Code == finding.ChecksUnavailable })
		if !m.Reached || mute {
			s.unheard[m.Name], silent[m.Name] = true, !m.Alive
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

		related := e.walk(e.declared, key)
		isOn := func(machines map[string]bool) bool {
			return slices.ContainsFunc(related, func(r engine.Seen) bool { return !r.Object.Deleted && machines[r.Kind.MachineOf(r.Object)] })
		}
		s.obscured[key.String()] = isOn(silent)
		s.unchecked[key.String()] = seen.Kind.Explainer.Everywhere || seen.Kind.Explainer.Observed || isOn(s.unheard)
	}
	return s
}

// Hides reports whether an object may have a problem that the survey lacks. witness is the machine that has observed the problem
// earlier, or "" if it followed from the replicated state. Only a machine that is silent hides those.
func (s Survey) Hides(object, witness string) bool {
	return s.obscured[object] || (s.unchecked[object] && s.unheard[witness])
}

// RestsOnMembers reports whether only machines with the rank member observe a problem. They may have made it up.
func (s Survey) RestsOnMembers(p finding.Problem) bool {
	return len(p.Witnesses) > 0 && !slices.ContainsFunc(p.Witnesses, func(machine string) bool { return !s.members[machine] })
}
