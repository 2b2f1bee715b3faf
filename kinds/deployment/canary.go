package deployment

import (
	"cmp"
	"slices"
)

// This file chooses the canaries: the few pods that try a candidate. They are surge pods if possible, and otherwise replicas.

// confine returns the templates that the replicas may have now, so that only canaries get the candidate. It also returns the templates
// of the surge pods that are needed as canaries.
func (r *planner) confine(slots []slot, to targets) (allowed, surge []hash) {
	c := to.Candidate
	if c.template == "" {
		return to.Allowed, nil
	}

	allowed = slices.Clone(to.Allowed)
	var waiting []slot // the replicas that get the candidate once it is proven
	canaries := 0
	for i, template := range to.Allowed {
		p, exists := r.byIndex[i]
		switch {
		case exists && p.Template == c.template:
			canaries++
		case template != c.template:
		case p.Completed: // it has nothing to lose, and a surge pod would repeat its work
		case exists:
			allowed[i], waiting = p.Template, append(waiting, p)
		case c.forMissing == "":
			canaries++
		default:
			allowed[i], waiting = c.forMissing, append(waiting, slot{Index: i})
		}
	}
	if to.Paused {
		return allowed, nil
	}

	waiting = slices.DeleteFunc(waiting, func(p slot) bool { return !r.mayUpdate(p) })
	if r.surge == 0 || (!r.movesFirst && r.lacksSurgeCanary(slots, c.template)) {
		for _, p := range r.canariesInPlace(waiting, c, max(r.unavailable, 1)-canaries) {
			allowed[p.Index] = c.template
			canaries++
		}
	}
	return allowed, slices.Repeat([]hash{c.template}, max(min(len(waiting), r.surge-canaries), 0))
}

// lacksSurgeCanary reports whether no surge pod can try a template: no machine takes one, or pods that must serve fill the surge.
func (r *planner) lacksSurgeCanary(slots []slot, template hash) bool {
	surge := r.surgePods(slots)
	trying := count(surge, func(p slot) bool { return p.Template == template })
	if trying > 0 {
		return trying == count(surge, func(p slot) bool { return p.Template == template && p.Unplaceable })
	}
	return count(surge, slot.serving) >= r.surge
}

// canariesInPlace chooses up to n replicas. If none may be unavailable, only one that keeps failing will do.
func (r *planner) canariesInPlace(waiting []slot, c candidate, n int) (chosen []slot) {
	slices.SortStableFunc(waiting, func(a, b slot) int { return cmp.Compare(c.cost(a), c.cost(b)) })
	budget := *r // the pods are taken out of service later
	for _, p := range waiting {
		if len(chosen) < n && (r.surge == 0 || r.unavailable > 0 || p.KeepsFailing) && budget.takeOutOfService(p) {
			chosen = append(chosen, p)
		}
	}
	return chosen
}

// cost orders the replicas as canaries. The one with the least to lose is first, and one that can't try anything is last.
func (c candidate) cost(p slot) int {
	isMissing := p.Template == ""
	switch {
	case c.unfit[p.Index]:
		return 4
	case !isMissing && !c.proofs.has(p.Template): // it was a canary before
		return 0
	case isMissing:
		return 1
	case !p.serving():
		return 2
	}
	return 3
}
