package deployment

import "slices"

// This file decides which displaced pods may leave their machines. A pod moves by itself once its turn is in the status.

// awaitsTurn reports whether the pod is displaced, and may not move yet.
func (p slot) awaitsTurn() bool { return p.Displacement != "" && p.Turn == "" }

// moving reports whether the pod may stop at any moment, or has yet to serve on its new machine.
func (p slot) moving() bool { return p.Turn != "" && !p.Declined && !p.Unplaceable }

// lacksRoom reports whether the pod has its turn, and no place to go to.
func (p slot) lacksRoom() bool { return p.Turn != "" && p.Unplaceable }

// betweenTemplates reports whether it is unclear which template of a displaced pod works. It gets no turn until that is settled.
func (p slot) betweenTemplates() bool {
	return p.Fallback != "" || (p.InService && !p.serving() && !p.Stalled)
}

// maxTurns bounds the pods that move at once, since the status lists them.
const maxTurns = 64

// turns says which pods may move.
type turns struct {
	// Slots are the pods with their new turns. Unrecorded is true if one of these is not in the status yet.
	Slots      []slot
	Unrecorded bool
	// Stuck is true if displaced pods wait, and no pod is on its way that could take their place.
	Stuck bool
	// StillWaiting is true if displaced pods waited, and none of them got its turn.
	StillWaiting bool
}

// giveTurns ends the turns that are over, and lets as many displaced pods move as the bounds allow. If the others are stuck, one of
// them moves all the same once that is overdue, or if its stand-in has no room.
func giveTurns(before []slot, b bounds, overdue bool) turns {
	slots := slices.Clone(before)
	for i, p := range slots {
		if isTurnOver(p) {
			slots[i].Turn = ""
		}
	}
	waited := count(slots, slot.awaitsTurn)

	hasTurn := func(p slot) bool { return p.Turn != "" }
	for i, p := range slots {
		if p.awaitsTurn() && !p.betweenTemplates() && count(slots, hasTurn) < maxTurns && (!p.InService || canSpare(slots, p, b)) {
			slots[i].Turn = p.Displacement
		}
	}

	i, stuck := firstStuck(slots)
	if stuck && (overdue || standInLacksRoom(slots, slots[i], b)) {
		slots[i].Turn, stuck = slots[i].Displacement, false
	}

	isRecorded := func(now, before slot) bool { return now.Turn == "" || now.Turn == before.Turn }
	return turns{
		Slots: slots, Unrecorded: !slices.EqualFunc(slots, before, isRecorded),
		Stuck: stuck, StillWaiting: waited > 0 && waited == count(slots, slot.awaitsTurn),
	}
}

// isTurnOver reports whether a pod has moved, or no longer has to.
func isTurnOver(p slot) bool {
	isArriving := p.Displacement == "" && !p.Stalled && (!p.serving() || p.warmingUp())
	return p.leaving() || (p.Turn != p.Displacement && !isArriving)
}

// canSpare reports whether enough pods serve without one. With a surge, as many others must serve as there are replicas, less
// those that fail with another revision, which are the concern of their rollout, and at least one.
func canSpare(slots []slot, pod slot, b bounds) bool {
	others := count(slots, func(p slot) bool {
		return p.Index != pod.Index && p.serving() && !p.warmingUp() && !p.moving() && !p.lacksRoom()
	})
	if b.surge == 0 {
		return others >= b.replicas-b.unavailable
	}

	failing := count(slots, func(p slot) bool { return p.Index < b.replicas && p.Stalled && p.Template != pod.Template })
	return others >= max(b.replicas-failing, 1)
}

// firstStuck finds the first pod that waits for its turn, if no pod is on its way that could take its place. It skips the pods of a
// machine from which one has already found no room.
func firstStuck(slots []slot) (i int, stuck bool) {
	i = slices.IndexFunc(slots, func(p slot) bool {
		return p.awaitsTurn() && !slices.ContainsFunc(slots, func(other slot) bool { return other.lacksRoom() && other.From == p.From })
	})
	progresses := func(p slot) bool {
		return p.moving() || p.warmingUp() || p.betweenTemplates() || (!p.serving() && !p.Stalled)
	}
	return i, i >= 0 && !slices.ContainsFunc(slots, progresses)
}

// standInLacksRoom reports whether no machine takes the surge pod that should stand in for a pod.
func standInLacksRoom(slots []slot, pod slot, b bounds) bool {
	return slices.ContainsFunc(slots, func(p slot) bool {
		return p.Index >= b.replicas && p.Unplaceable && p.Stalled && p.Template == pod.Template
	})
}

// standIns returns the templates of the surge pods that the waiting ones need. There are none while a pod lacks the room
// that they would take.
func standIns(slots []slot, b bounds) (templates []hash) {
	if slices.ContainsFunc(slots, slot.lacksRoom) {
		return nil
	}
	for _, p := range slots {
		if p.awaitsTurn() && p.Fallback == "" && p.Index < b.replicas {
			templates = append(templates, p.Template)
		}
	}
	return templates
}
