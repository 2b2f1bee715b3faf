package deployment

import "slices"

// rollout is all that decides which pods of a deployment change or move next.
type rollout struct {
	slots []slot
	bounds
	// goal is the template that each replica should run in the end. want is the same, except for the pods that must keep theirs
	// for the moment.
	goal, want []string
	candidate  candidate
	paused     bool
	// overdue is true once displaced pods have waited long enough for others that fail.
	overdue bool
}

// decision is the next step of a rollout.
type decision struct {
	// slots are those of the rollout, with their new turns.
	slots []slot
	// moves begin now. coming are those that wait only for young pods.
	moves, coming []move
	// stuck is true if displaced pods wait, and no pod is on its way that could take their place. stillWaiting is true if some waited
	// before, and none of them got its turn.
	stuck, stillWaiting bool
}

// decide gives turns to the displaced pods, and then changes pods within what remains of the bounds.
func (r rollout) decide() decision {
	d := decision{slots: slices.Clone(r.slots)}
	endTurns(d.slots)
	waited := count(d.slots, slot.waiting)
	d.stuck = giveTurns(d.slots, r.bounds, r.overdue)
	d.stillWaiting = waited > 0 && waited == count(d.slots, slot.waiting)

	if hasYoungPod(d.slots, r.goal) {
		d.coming = roll(d.slots, r.want, r.candidate, r.bounds, r.paused)
		r.unavailable = -len(d.slots) // no pod can be spared
	}

	// No pod may change until a new turn is recorded, because the engine discards the outputs of a decision that changes pods.
	isRecorded := func(now, before slot) bool { return now.turn == "" || now.turn == before.turn }
	if slices.EqualFunc(d.slots, r.slots, isRecorded) {
		d.moves = roll(d.slots, r.want, r.candidate, r.bounds, r.paused)
	}
	return d
}

// hasYoungPod reports whether a pod with a desired template is young.
func hasYoungPod(slots []slot, goal []string) bool {
	return slices.ContainsFunc(slots, func(s slot) bool { return s.young && slices.Contains(goal, s.template) })
}
