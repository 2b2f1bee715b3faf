package deployment

import "slices"

// This file has the reasons for which a pod does not get the template of the goal yet. proof.go has one more.

// holdBack returns the template that each replica may have now.
func holdBack(s state, t *templates, g goal) []hash {
	if s.Paused && g.Rollback == "" && pausedHalfway(s, t) {
		return slices.Repeat([]hash{t.Previous}, len(g.Templates)) // during a pause, only empty slots get a template
	}
	return unlessHeld(s, t, g.Templates)
}

// unlessHeld returns the goal, except that some pods keep their templates: those that wait for a job, and those in doubt, which would
// otherwise all restart at once when a partition ends.
func unlessHeld(s state, t *templates, goal []hash) []hash {
	allowed := slices.Clone(goal)
	for _, p := range s.Slots {
		if p.Index >= len(goal) {
			continue
		}
		waitsForJob := s.Revisions.AwaitedJob != "" && !p.SkipsJob && goal[p.Index] == t.Newest
		if waitsForJob || p.InDoubt {
			allowed[p.Index] = p.Template
		}
	}
	return allowed
}

// pausedHalfway reports whether new pods of a paused deployment must not get the newest revision, because it has not reached all others.
// Pods with volumes always get it: it may have run in their slot before, and an older program may damage newer data.
// So do all if the previous revision has not reached them either, since a person may have stopped that.
func pausedHalfway(s state, t *templates) bool {
	anyOlderThan := func(template hash) bool {
		return slices.ContainsFunc(s.Slots, func(p slot) bool {
			return p.Template != t.Newest && p.Template != template && s.Details[p.Index].Revision < t.get(template).Revision
		})
	}
	return !t.haveVolumes() && anyOlderThan(t.Newest) && !anyOlderThan(t.Previous)
}

// withFallbacks sets [slot.Fallback] of the displaced replicas that still serve with an earlier revision, because they can't start the
// newest. They get that revision back, and then move with it. None does while a pod lacks room, since the rollout goes on meanwhile.
func withFallbacks(s state, t *templates) []slot {
	if slices.ContainsFunc(s.Slots, slot.lacksRoom) {
		return s.Slots
	}

	slots, replicas := slices.Clone(s.Slots), s.replicas()
	for i, p := range slots {
		cannotStartNewest := p.Template == t.Newest && p.InService && p.Stalled
		if !p.awaitsTurn() || !cannotStartNewest || p.Index >= replicas {
			continue
		}
		if template := t.addEarlier(s, s.Last.Slots[p.Index].Running); template != t.Newest {
			slots[i].Fallback = template
		}
	}
	return slots
}
