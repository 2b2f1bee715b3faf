package deployment

import (
	"cmp"
	"slices"
)

// A template that no pod has proven reaches only the pods of its trial. Every other pod keeps its own, also if it does not serve.
// This file decides which templates are proven. canary.go chooses those pods.

// proofs lists the templates that pods have proven, in order.
type proofs []hash

func (p proofs) has(template hash) bool { return slices.Contains(p, template) }

// with adds the templates that pods prove now: they have passed their probes and stayed up, or have completed.
func (p proofs) with(slots []slot) proofs {
	p = slices.Clone(p)
	for _, s := range slots {
		proves := s.Completed || (s.ready() && !s.warmingUp())
		if proves && !p.has(s.Template) {
			p = append(p, s.Template)
		}
	}
	slices.Sort(p)
	return p
}

// without removes the proof of a template that has failed its trial.
func (p proofs) without(template hash) proofs {
	return slices.DeleteFunc(slices.Clone(p), func(other hash) bool { return other == template })
}

// candidate is the unproven template of the goal. The zero value means that every template may spread.
type candidate struct {
	template hash
	// forMissing is a proven template for missing pods. If it is "", they get the candidate.
	forMissing hash
	proofs     proofs
	// unfit has the slots whose pods could not start any template.
	unfit map[int]bool
}

// judgeProofs returns the proofs that count now, and the candidate.
func judgeProofs(s state, t *templates, trial trial, g goal) (proofs, candidate) {
	if len(g.Templates) == 0 { // the next pods begin like the first ones
		return nil, candidate{}
	}

	proven := s.Last.Proofs.Value
	if s.ProvenAtRest != "" && !proven.has(s.ProvenAtRest) {
		proven = slices.Concat(proven, proofs{s.ProvenAtRest})
	}
	proven = proven.with(witnesses(s, trial, g))
	if trial.failed() && !slices.Contains(g.Templates, t.Newest) {
		proven = proven.without(t.Newest)
	}

	var forMissing hash
	if !proven.has(g.Templates[0]) {
		forMissing = latestProven(s, t, trial, proven)
	}
	proven = slices.DeleteFunc(proven, func(template hash) bool { // no pod has it, or can get it
		return !t.has(template) && !slices.ContainsFunc(s.Slots, func(p slot) bool { return p.Template == template })
	})

	c := candidateOf(g.Templates[0], forMissing, proven, s.Percent < 100, t.haveVolumes())
	c.unfit = unfitPods(s)
	return proven, c
}

// candidateOf returns the candidate, if the template that all replicas should run is unproven. It has all exceptions to the rule.
func candidateOf(template, forMissing hash, proven proofs, byPercentage, haveVolumes bool) candidate {
	switch {
	case proven.has(template):
		return candidate{}
	case len(proven) == 0: // there is nothing that a pod could keep
		return candidate{}
	case byPercentage: // a person has chosen the pods
		return candidate{}
	case haveVolumes: // the volume of a missing pod may have seen the candidate, and an older program may damage its data
		forMissing = ""
	}
	return candidate{template: template, forMissing: forMissing, proofs: proven}
}

// witnesses returns the pods that can prove a template. One with a rejected revision can't, nor one that is still unsteady.
func witnesses(s state, trial trial, g goal) []slot {
	return slices.DeleteFunc(slices.Clone(s.Slots), func(p slot) bool {
		details := s.Details[p.Index]
		isRejected := details.Revision == trial.Rejected && !slices.Contains(g.Templates, p.Template)
		return isRejected || details.Unsteady
	})
}

// unfitPods returns [candidate.unfit]. A local fault counts only with a proven template, since another one may have caused it.
func unfitPods(s state) map[int]bool {
	unfit := map[int]bool{}
	for _, p := range s.Slots {
		details := s.Details[p.Index]
		unfit[p.Index] = details.Absent || (details.LocalFault && s.Last.Proofs.Value.has(p.Template))
	}
	return unfit
}

// latestProven returns the proven template with the highest revision, from the pods or else from the history, or "".
func latestProven(s state, t *templates, trial trial, proven proofs) hash {
	var choices []hash
	for _, p := range s.Slots {
		if proven.has(p.Template) {
			t.addOfPod(s, p)
			choices = append(choices, p.Template)
		}
	}
	back, _ := wayBack(s, t, trial)
	choices = append(choices, back, t.addEarlier(s, trial.Passed))

	choices = slices.DeleteFunc(choices, func(template hash) bool { return !proven.has(template) || !t.has(template) })
	if len(choices) == 0 {
		return ""
	}
	return slices.MaxFunc(choices, func(a, b hash) int { return cmp.Compare(t.get(a).Revision, t.get(b).Revision) })
}
