package deployment

import "slices"

// A pod that is in use leaves its services a second before it stops, and a pod that warms up holds up the rollout. The two waits overlap:
// the status names the pods that are next, and services already prefer the others. Nothing else happens to these pods, so the next
// decision brings them back if the new one fails.

// nextPods returns [status.Next].
func nextPods(s state, c conclusions) (names []string) {
	if len(c.Edits.Next)+len(s.Last.Next) == 0 {
		return nil
	}

	isNext := map[int]bool{}
	for _, e := range c.Edits.Next {
		isNext[e.slot] = true
	}
	isSafe := mayDrainAhead(s, isNext)

	for _, p := range s.Slots {
		// A pod stays listed while it is being updated or deleted. It could otherwise return to its services just before its stop.
		name := s.podKey(p.Index).Name
		changes := p.leaving() || (p.Template == c.Goal.of(p) && !p.serving() && !p.running())
		stays := changes && slices.Contains(s.Last.Next, name)
		if stays || (isSafe && p.serving() && isNext[p.Index] && len(names) < listed) {
			names = append(names, name)
		}
	}
	return names
}

// mayDrainAhead reports whether the template of each pod that warms up serves in an older pod that stays. So the first pods of a
// revision take no requests from the others, and new pods never serve alone. None of them may have crashed before, since it would take
// another pod out of service at each start.
func mayDrainAhead(s state, isNext map[int]bool) bool {
	established := map[hash]bool{}
	for _, p := range s.Slots {
		if p.ready() && !p.warmingUp() && !p.moving() && !isNext[p.Index] {
			established[p.Template] = true
		}
	}
	return !slices.ContainsFunc(s.Slots, func(p slot) bool {
		return p.warmingUp() && (!established[p.Template] || s.Details[p.Index].Crashed)
	})
}
