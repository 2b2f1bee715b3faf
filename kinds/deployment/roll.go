package deployment

import (
	"cmp"
	"slices"
)

// slot is one pod of a deployment, as its executor sees it.
type slot struct {
	index    int
	template string // hash of its desired template
	serving  bool   // it accepts connections, and is not about to stop
	running  bool   // it runs its template
	leaving  bool   // it is being deleted
	// proving is true while it is ready with an unproven template, but has not passed all its probes, or has only just started.
	// It is young then.
	proving   bool
	completed bool // it has no ports, has exited with 0, and is not restarted
	failing   bool // see keepsFailing; only known beside an additional pod
	absent    bool // see isAbsent and hasLocalFault
	// disqualified is true if it proves nothing although it serves: its revision is rejected, or a first pod is still young.
	disqualified bool
	departure
}

// works reports whether a pod serves with its template, and nothing is left to prove.
func (s slot) works() bool { return s.serving && s.running && !s.proving }

// mayChange reports whether a pod can get another template now. If the rollout yields, it leaves the serving pods alone.
func (s slot) mayChange(yields bool) bool {
	isBusy := s.leaving || s.fallback != "" || (s.moving() && !s.stalled)
	return !isBusy && !(yields && (s.serving || s.inService))
}

// move is one change: it removes the slot's pod, or sets the pod's template and creates the pod if
// necessary.
type move struct {
	slot     int
	template string
	remove   bool
}

// roll returns the changes to begin now, so that in the end slot i runs want[i], for every i below
// replicas, and no other pods exist.
//
// A pod that has been changed is not serving until it is seen to serve again. Whatever the order of
// events, there are therefore never more than surge additional pods, and no move leaves fewer than
// replicas - unavailable pods serving. Pods that don't serve are removed freely, and get any template but the candidate. If a
// pod can't be changed within the bounds, a surge pod is created first, in a slot beyond the
// replicas. The moves are in the order in which they were decided. There are no moves if all that
// remains is to wait.
//
// Pods that leave their machines go first. They keep their templates meanwhile, so a failing revision can't hold them up.
func roll(slots []slot, want []string, c candidate, b bounds, paused bool) []move {
	r := &rolling{bounds: b, total: len(slots), byIndex: map[int]slot{}}
	for _, s := range slots {
		r.byIndex[s.index] = s
		if s.serving && !s.leaving && !s.moving() {
			r.serving++
		}
		if s.fallback != "" {
			r.moves = append(r.moves, move{slot: s.index, template: s.fallback})
		}
		if s.moving() && b.surge > 0 {
			r.unavailable = min(r.unavailable, 0) // the additional pod stays until the end of the move
		}
	}

	held := standIns(slots, b)
	yields := len(held) > 0
	if !paused && !yields {
		slots = r.dismiss(slots, want)
	}
	want, trial := r.confine(slots, want, c, yields, paused)
	r.fill(want)
	if !paused {
		held = slices.Concat(held, r.change(want, yields), trial)
	}
	if n := count(slots, func(s slot) bool { return s.editWaits() && s.index < b.replicas }); n > 0 { // additional pods give up their room
		held, r.serving = nil, r.serving+n
	}
	kept := r.shed(slots, held)
	r.help(kept, held)
	return r.moves
}

// rolling is the state of a decision. serving and total already include the moves so far.
type rolling struct {
	bounds
	byIndex        map[int]slot
	total, serving int
	moves          []move
}

// disturb takes a pod out of service, if the bounds allow it.
func (r *rolling) disturb(s slot) bool {
	if !s.serving {
		return true
	}
	if s.moving() { // it is not counted
		return r.serving >= r.replicas-r.unavailable
	}
	if r.serving-1 < r.replicas-r.unavailable {
		return false
	}
	r.serving--
	return true
}

func (r *rolling) create(index int, template string) bool {
	if r.total >= r.replicas+r.surge {
		return false
	}
	r.total++
	r.moves = append(r.moves, move{slot: index, template: template})
	return true
}

// fill creates the missing pods.
func (r *rolling) fill(want []string) {
	for i, template := range want {
		if _, exists := r.byIndex[i]; !exists {
			r.create(i, template)
		}
	}
}

// dismiss removes the additional pods that serve with a template for which no pod waits, and returns the other slots.
// That makes room for an additional pod with the template that is awaited.
func (r *rolling) dismiss(slots []slot, want []string) []slot {
	var awaited []string
	for i, template := range want {
		if s, exists := r.byIndex[i]; exists && s.template != template {
			awaited = append(awaited, template)
		}
	}
	if len(awaited) == 0 {
		return slots
	}

	var others []slot
	for _, s := range slots {
		if s.index >= r.replicas && s.serving && !s.leaving && !slices.Contains(awaited, s.template) && r.disturb(s) {
			r.moves = append(r.moves, move{slot: s.index, remove: true})
		} else {
			others = append(others, s)
		}
	}
	return others
}

// change changes the templates of pods. It returns the templates of the pods that must wait until
// others serve.
func (r *rolling) change(want []string, yields bool) (held []string) {
	for i, template := range want {
		s, exists := r.byIndex[i]
		switch {
		case !exists || s.template == template || !s.mayChange(yields):
		case r.disturb(s):
			r.moves = append(r.moves, move{slot: i, template: template})
		default:
			held = append(held, template)
		}
	}
	return held
}

// shed removes pods beyond the replicas. It returns how many it keeps as surge pods for those that
// wait. A surge pod that doesn't serve gets the template that is waiting.
func (r *rolling) shed(slots []slot, held []string) (kept int) {
	beyond := slices.DeleteFunc(slices.Clone(slots), func(s slot) bool { return s.index < r.replicas || s.leaving })
	slices.SortFunc(beyond, func(a, b slot) int {
		if a.serving != b.serving {
			return cmp.Compare(rank(a), rank(b))
		}
		return cmp.Compare(a.index, b.index)
	})
	for _, s := range beyond {
		switch {
		case kept < min(r.surge, len(held)) && !s.cramped():
			kept++
			if !s.serving && s.template != held[0] {
				r.moves = append(r.moves, move{slot: s.index, template: held[0]})
			}
		case r.disturb(s):
			r.moves = append(r.moves, move{slot: s.index, remove: true})
		}
	}
	return kept
}

// rank sorts serving pods first, since they help most.
func rank(s slot) int {
	if s.serving {
		return 0
	}
	return 1
}

// help creates surge pods for the pods that must wait.
func (r *rolling) help(kept int, held []string) {
	for index := r.replicas; kept < min(r.surge, len(held)); index++ {
		if _, taken := r.byIndex[index]; taken {
			continue
		}
		if !r.create(index, held[0]) {
			return
		}
		kept++
	}
}
