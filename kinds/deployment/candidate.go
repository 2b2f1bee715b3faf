package deployment

import (
	"cmp"
	"slices"
)

// A template that no pod has proven reaches only the pods of its trial. Every other pod keeps its own, also if it does not serve.

// proofs lists the templates that pods have proven, in order.
type proofs []string

func (p proofs) has(template string) bool { return slices.Contains(p, template) }

// with adds the templates that pods prove now.
func (p proofs) with(slots []slot) proofs {
	p = slices.Clone(p)
	for _, s := range slots {
		if s.proves() && !p.has(s.template) {
			p = append(p, s.template)
		}
	}
	slices.Sort(p)
	return p
}

// without removes the proof of a template that has failed its trial.
func (p proofs) without(template string) proofs {
	return slices.DeleteFunc(slices.Clone(p), func(other string) bool { return other == template })
}

// proves reports whether a pod has passed the probes of its own template, and has stayed up with it, or has completed.
func (s slot) proves() bool {
	return (s.completed || (s.serving && s.running && !s.young)) && !s.disqualified
}

// candidate is a template on trial. The zero value means that every template may spread.
type candidate struct {
	template string
	// standby is a proven template for missing pods. If it is "", they get the candidate.
	standby string
	proofs  proofs
}

// candidateOf returns the candidate, if the template that all replicas should run is unproven. It has all exceptions to the rule.
func candidateOf(template, standby string, proven proofs, byPercentage, keepsData bool) candidate {
	switch {
	case proven.has(template):
		return candidate{}
	case len(proven) == 0: // there is nothing that a pod could keep
		return candidate{}
	case byPercentage: // a person has chosen the pods
		return candidate{}
	case keepsData: // the volume of a missing pod may have seen the candidate, and an older program may damage its data
		standby = ""
	}
	return candidate{template: template, standby: standby, proofs: proven}
}

// confine returns the templates that the replicas may have now, and those of the additional pods that the trial needs.
// If it yields, additional pods stand in for others that move.
func (r *rolling) confine(slots []slot, want []string, c candidate, yields, paused bool) (allowed, additional []string) {
	if c.template == "" {
		return want, nil
	}

	allowed = slices.Clone(want)
	var waiting []slot
	onTrial := 0
	for i, template := range want {
		s, exists := r.byIndex[i]
		switch {
		case exists && s.template == c.template:
			onTrial++
		case template != c.template:
		case s.completed: // it has nothing to lose, and an additional pod would repeat its work
		case exists:
			allowed[i], waiting = s.template, append(waiting, s)
		case c.standby == "":
			onTrial++
		default:
			allowed[i], waiting = c.standby, append(waiting, slot{index: i})
		}
	}
	if paused {
		return allowed, nil
	}

	waiting = slices.DeleteFunc(waiting, func(s slot) bool { return !s.mayChange(yields) })
	if r.surge == 0 || (!yields && r.lacksAdditional(slots, c.template)) {
		for _, s := range r.volunteers(waiting, c, max(r.unavailable, 1)-onTrial) {
			allowed[s.index] = c.template
			onTrial++
		}
	}
	return allowed, slices.Repeat([]string{c.template}, max(min(len(waiting), r.surge-onTrial), 0))
}

// lacksAdditional reports whether no additional pod can try a template: no machine takes one, or pods that must serve fill the surge.
func (r *rolling) lacksAdditional(slots []slot, template string) bool {
	additional := slices.DeleteFunc(slices.Clone(slots), func(s slot) bool { return s.index < r.replicas || s.leaving })
	trying := count(additional, func(s slot) bool { return s.template == template })
	if trying > 0 {
		return trying == count(additional, func(s slot) bool { return s.template == template && s.blocked })
	}
	return count(additional, func(s slot) bool { return s.serving }) >= r.surge
}

// volunteers chooses up to n replicas for a trial in place. If none may be unavailable, only one that keeps failing will do.
func (r *rolling) volunteers(waiting []slot, c candidate, n int) (chosen []slot) {
	slices.SortStableFunc(waiting, func(a, b slot) int { return cmp.Compare(c.stake(a), c.stake(b)) })
	budget := *r // the pods are taken out of service later
	for _, s := range waiting {
		if len(chosen) < n && (r.surge == 0 || r.unavailable > 0 || s.failing) && budget.disturb(s) {
			chosen = append(chosen, s)
		}
	}
	return chosen
}

// stake orders the replicas for a trial. The one with the least to lose is first, and one that can't try anything is last.
func (c candidate) stake(s slot) int {
	isMissing := s.template == ""
	switch {
	case s.absent:
		return 4
	case !isMissing && !c.proofs.has(s.template): // it was in the trial before
		return 0
	case isMissing:
		return 1
	case !s.serving:
		return 2
	}
	return 3
}
