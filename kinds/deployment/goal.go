package deployment

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/pod"
)

// goal has the replicas' final templates.
type goal struct {
	// Templates has one for each replica.
	Templates []hash
	// Rollback is "" unless the pods return after a failed trial, and then says to what.
	Rollback string
}

// of returns the template that a pod should run. A surge pod keeps its own.
func (g goal) of(p slot) hash {
	if p.Index < len(g.Templates) {
		return g.Templates[p.Index]
	}
	return p.Template
}

// chooseGoal divides the replicas between the two revisions. After a failed trial, all go back. They do so only once the failure is
// recorded, since it would vanish with the failing pod.
func chooseGoal(s state, t *templates, trial trial) goal {
	wanted := t.byPercentage(s)
	if !trial.failed() || !s.Revisions.failureRecorded() || !slices.Contains(wanted, t.Newest) {
		return goal{Templates: wanted}
	}

	template, message := wayBack(s, t, trial)
	return goal{Templates: slices.Repeat([]hash{template}, len(wanted)), Rollback: message}
}

// wayBack returns the template to which the pods return if a trial fails, and a sentence that says so. It has the values of the configs
// that have passed with its revision, if those are known.
func wayBack(s state, t *templates, trial trial) (back hash, message string) {
	r := s.Revisions
	back, revision := t.Previous, r.Previous
	message = fmt.Sprintf("revision %d failed, so the pods are back at revision %d", r.Newest, r.Previous)
	if trial.ValuesOnly {
		back, revision = t.Newest, r.Newest
		message = fmt.Sprintf("new values failed, so the pods run revision %d", r.Newest)
	}

	spec := t.get(back).Spec.Clone()
	pins := fields.PodSpecParent(spec).Pins()
	changed := slices.DeleteFunc(differing(pins, trial.PassedPins), func(source string) bool { return !ofConfig(source) })
	hasPassed := trial.ValuesOnly || (revision > 0 && revision == trial.Passed)
	if !hasPassed || len(trial.PassedPins) == 0 || len(changed) == 0 {
		return back, message
	}

	pins = slices.Concat(trial.PassedPins, slices.DeleteFunc(pins, ofConfig))
	slices.Sort(pins)
	spec[pod.FieldPins] = api.List(pins...)
	return t.add(spec, revision), message + " with the earlier values of " + strings.Join(changed, ", ")
}
