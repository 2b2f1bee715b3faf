package deployment

import "slices"

// departure is the part of a slot's state that concerns planned moves. It is zero while no pod of the deployment is displaced.
type departure struct {
	// displacement is "" unless the pod should leave its machine, from.
	displacement, from string
	// turn is the displacement for which the pod may move. It lasts until the pod serves again, or has stalled.
	turn string
	// fallback is the template that a displaced pod's containers still run, if it can't start its own. It moves with that one.
	fallback string

	inService bool // a displaced pod has ready containers, even if it does not count as serving
	blocked   bool // no machine takes the pod, or its volumes
	declined  bool // it stays, although it has had its turn
	stalled   bool // it does not serve, and is not about to: it fails, is stopped, or is on a silent machine
	young     bool // see young
}

// waiting reports whether the pod needs a turn.
func (s slot) waiting() bool { return s.displacement != "" && s.turn == "" }

// moving reports whether the pod may stop at any moment, or has yet to serve on its new machine.
func (s slot) moving() bool { return s.turn != "" && !s.declined && !s.blocked }

// unsettled reports whether a displaced pod is between two templates. It gets no turn until it is clear which one works.
func (s slot) unsettled() bool { return s.fallback != "" || (s.inService && !s.serving && !s.stalled) }

// cramped reports whether the pod has its turn, and no place to go to.
func (s slot) cramped() bool { return s.turn != "" && s.blocked }

// editWaits reports whether a cramped pod still runs its earlier template, since it gets the new one only on its next machine.
func (s slot) editWaits() bool { return s.cramped() && s.inService && !s.serving }

// maxTurns bounds the pods that move at once, since the status lists them.
const maxTurns = 64

// endTurns ends the turns of the pods that have moved, or no longer have to.
func endTurns(slots []slot) {
	for i, s := range slots {
		arriving := s.displacement == "" && !s.stalled && (!s.serving || s.young)
		if s.leaving || (s.turn != s.displacement && !arriving) {
			slots[i].turn = ""
		}
	}
}

// giveTurns lets as many displaced pods move as the bounds allow. It reports whether the others are stuck: no pod is on its way that
// could take a place. One of them then moves all the same, if an additional pod has no room, or if that state is overdue.
func giveTurns(slots []slot, b bounds, overdue bool) (stuck bool) {
	hasTurn := func(s slot) bool { return s.turn != "" }
	for i, s := range slots {
		if s.waiting() && !s.unsettled() && count(slots, hasTurn) < maxTurns && (!s.inService || canSpare(slots, s, b)) {
			slots[i].turn = s.displacement
		}
	}

	next := slices.IndexFunc(slots, func(s slot) bool {
		return s.waiting() && !slices.ContainsFunc(slots, func(other slot) bool { return other.cramped() && other.from == s.from })
	})
	progressing := func(s slot) bool { return s.moving() || s.young || s.unsettled() || (!s.serving && !s.stalled) }
	if next < 0 || slices.ContainsFunc(slots, progressing) {
		return false
	}

	noRoom := slices.ContainsFunc(slots, func(s slot) bool {
		return s.index >= b.replicas && s.blocked && s.stalled && s.template == slots[next].template
	})
	if !noRoom && !overdue {
		return true
	}
	slots[next].turn = slots[next].displacement
	return false
}

// canSpare reports whether enough pods serve without one. Where there may be an additional pod, that takes all replicas. Those that
// fail with another revision are the concern of their rollout.
func canSpare(slots []slot, pod slot, b bounds) bool {
	others := count(slots, func(s slot) bool {
		return s.index != pod.index && s.serving && !s.young && !s.moving() && !s.cramped()
	})
	if b.surge == 0 {
		return others >= b.replicas-b.unavailable
	}

	failing := count(slots, func(s slot) bool { return s.index < b.replicas && s.stalled && s.template != pod.template })
	return others >= max(b.replicas-failing, 1)
}

// standIns returns the templates of the additional pods that the waiting ones need. There are none while a pod lacks the room
// that they would take.
func standIns(slots []slot, b bounds) (templates []string) {
	if slices.ContainsFunc(slots, slot.cramped) {
		return nil
	}
	for _, s := range slots {
		if s.waiting() && s.fallback == "" && s.index < b.replicas {
			templates = append(templates, s.template)
		}
	}
	return templates
}

func count(slots []slot, matches func(slot) bool) (n int) {
	for _, s := range slots {
		if matches(s) {
			n++
		}
	}
	return n
}
