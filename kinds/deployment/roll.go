package deployment

import (
	"cmp"
	"slices"
)

// This file plans the edits of pods.

// edit deletes a slot's pod, or gives it a template, and creates it if necessary.
type edit struct {
	slot     int
	template hash
	remove   bool
}

// edits are the next steps of a rollout.
type edits struct {
	// Now begin at once. Next wait only for pods that are warming up.
	Now, Next []edit
}

// targets has the desired templates of the replicas.
type targets struct {
	// Goal has the template of each replica in the end. Allowed is the same, except for the pods that may not change yet.
	Goal, Allowed []hash
	Candidate     candidate
	// Paused is true if pods are only created and deleted, and none is updated.
	Paused bool
}

// planEdits returns the edits that the bounds allow beside the moves.
func planEdits(t turns, to targets, b bounds) (e edits) {
	if anyWarmsUp(t.Slots, to.Goal) {
		e.Next = roll(t.Slots, to, b)
		b = b.sparingNone(len(t.Slots))
	}
	if !t.Unrecorded { // an edit would make the engine discard the status with the new turn
		e.Now = roll(t.Slots, to, b)
	}
	return e
}

// anyWarmsUp reports whether a pod with a template of the goal has yet to show that it will stay up.
func anyWarmsUp(slots []slot, goal []hash) bool {
	return slices.ContainsFunc(slots, func(p slot) bool { return p.warmingUp() && slices.Contains(goal, p.Template) })
}

// roll returns the edits to begin now, so that in the end each replica runs its allowed template, and no other pods exist.
// There are none if all that remains is to wait.
//
// A pod that has been updated is not serving until it is seen to serve again. Whatever the order of events, there are therefore never
// more than surge pods beyond the replicas, and no edit leaves fewer than replicas - unavailable pods serving. Pods that don't serve are
// deleted freely, and get any template but the candidate. If a pod can't be updated within the bounds, a surge pod is created first.
//
// Displaced pods come first. They keep their templates meanwhile, so a failing revision can't hold them up.
func roll(slots []slot, to targets, b bounds) []edit {
	// surge has a template for each surge pod that would help, the most urgent first.
	surge := standIns(slots, b)
	r := newPlanner(slots, b, len(surge) > 0)

	r.fallBack(slots)
	if !to.Paused && !r.movesFirst {
		slots = r.removeStaleSurge(slots, to.Allowed)
	}

	allowed, canaries := r.confine(slots, to)
	r.createMissing(allowed)
	if !to.Paused {
		surge = slices.Concat(surge, r.update(allowed), canaries)
	}

	// A replica that must move, and finds no room, gets the room of the surge pods. If it has been updated, it only seems not to serve:
	// it keeps its old containers until it has a machine. So it counts as serving, which lets the surge pods go.
	awaitsRoom := func(p slot) bool { return p.Index < b.replicas && p.lacksRoom() && p.InService && !p.serving() }
	if n := count(slots, awaitsRoom); n > 0 {
		surge, r.serving = nil, r.serving+n
	}

	kept := r.trimSurge(slots, surge)
	r.createSurge(kept, surge)
	return r.edits
}

// planner collects edits, and keeps them within the bounds.
type planner struct {
	bounds
	byIndex map[int]slot
	// movesFirst is true while displaced pods wait for stand-ins. No serving pod is updated then.
	movesFirst bool
	// total and serving count the pods after the edits so far. Moving pods don't count as serving.
	total, serving int
	edits          []edit
}

func newPlanner(slots []slot, b bounds, movesFirst bool) *planner {
	r := &planner{bounds: b, byIndex: make(map[int]slot, len(slots)), movesFirst: movesFirst, total: len(slots)}
	for _, p := range slots {
		r.byIndex[p.Index] = p
		if p.serving() && !p.moving() {
			r.serving++
		}
		if p.moving() && b.surge > 0 {
			r.unavailable = min(r.unavailable, 0) // its stand-in stays until the end of the move
		}
	}
	return r
}

// mayUpdate reports whether a pod can get another template, if the bounds allow it.
func (r *planner) mayUpdate(p slot) bool {
	isBusy := p.leaving() || p.Fallback != "" || (p.moving() && !p.Stalled)
	return !isBusy && !(r.movesFirst && (p.serving() || p.InService))
}

// takeOutOfService counts a pod as no longer serving, and reports whether the bounds allow that.
func (r *planner) takeOutOfService(p slot) bool {
	least := r.replicas - r.unavailable
	switch {
	case !p.serving():
		return true
	case p.moving(): // it is not counted
		return r.serving >= least
	case r.serving <= least:
		return false
	}
	r.serving--
	return true
}

// create adds a pod, and reports whether the bounds allow that.
func (r *planner) create(index int, template hash) bool {
	if r.total >= r.replicas+r.surge {
		return false
	}
	r.total++
	r.edits = append(r.edits, edit{slot: index, template: template})
	return true
}

// surgePods returns the pods beyond the replicas that are not being deleted.
func (r *planner) surgePods(slots []slot) []slot {
	return slices.DeleteFunc(slices.Clone(slots), func(p slot) bool { return p.Index < r.replicas || p.leaving() })
}

// fallBack gives displaced pods the templates back that they still run.
func (r *planner) fallBack(slots []slot) {
	for _, p := range slots {
		if p.Fallback != "" {
			r.edits = append(r.edits, edit{slot: p.Index, template: p.Fallback})
		}
	}
}

// removeStaleSurge deletes the surge pods that serve with a template for which no replica waits, and returns the other slots.
// That makes room for a surge pod with the template that is awaited.
func (r *planner) removeStaleSurge(slots []slot, allowed []hash) []slot {
	var awaited []hash
	for i, template := range allowed {
		if p, exists := r.byIndex[i]; exists && p.Template != template {
			awaited = append(awaited, template)
		}
	}
	if len(awaited) == 0 {
		return slots
	}

	var others []slot
	for _, p := range slots {
		if p.Index >= r.replicas && p.serving() && !slices.Contains(awaited, p.Template) && r.takeOutOfService(p) {
			r.edits = append(r.edits, edit{slot: p.Index, remove: true})
		} else {
			others = append(others, p)
		}
	}
	return others
}

func (r *planner) createMissing(allowed []hash) {
	for i, template := range allowed {
		if _, exists := r.byIndex[i]; !exists {
			r.create(i, template)
		}
	}
}

// update gives the replicas their templates. It returns those that must wait until more pods serve.
func (r *planner) update(allowed []hash) (waiting []hash) {
	for i, template := range allowed {
		p, exists := r.byIndex[i]
		switch {
		case !exists || p.Template == template || !r.mayUpdate(p):
		case r.takeOutOfService(p):
			r.edits = append(r.edits, edit{slot: i, template: template})
		default:
			waiting = append(waiting, template)
		}
	}
	return waiting
}

// trimSurge deletes the surge pods that are not needed, and returns how many it keeps. One that doesn't serve gets the most urgent
// template, so a failing canary becomes a stand-in.
func (r *planner) trimSurge(slots []slot, needed []hash) (kept int) {
	pods := r.surgePods(slots)
	slices.SortFunc(pods, servingFirst)
	for _, p := range pods {
		switch {
		case kept < min(r.surge, len(needed)) && !p.lacksRoom():
			kept++
			if !p.serving() && p.Template != needed[0] {
				r.edits = append(r.edits, edit{slot: p.Index, template: needed[0]})
			}
		case r.takeOutOfService(p):
			r.edits = append(r.edits, edit{slot: p.Index, remove: true})
		}
	}
	return kept
}

func servingFirst(a, b slot) int {
	switch {
	case a.serving() == b.serving():
		return cmp.Compare(a.Index, b.Index)
	case a.serving():
		return -1
	}
	return 1
}

// createSurge creates the surge pods that are needed beside those that were kept.
func (r *planner) createSurge(kept int, needed []hash) {
	for index := r.replicas; kept < min(r.surge, len(needed)); index++ {
		if _, taken := r.byIndex[index]; taken {
			continue
		}
		if !r.create(index, needed[0]) {
			return
		}
		kept++
	}
}
