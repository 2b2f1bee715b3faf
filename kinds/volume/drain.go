package volume

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/lifecycle"
)

// Ties is the part of [Pods] that knows the pods that stay on a drained machine. It is optional.
type Ties interface {
	// Ties reports whether a user of a volume keeps further data in a directory of its machine.
	Ties(c lifecycle.Cluster, volume api.Key) bool
}

// Parked reports whether an object is a volume that stays on its drained machine, since a pod of its group is tied to that.
func Parked(c lifecycle.Cluster, pods Pods, o *lifecycle.Object) bool {
	return Is(o.Key) && maintenance.Drained(c, In(c, o).Home()) && draining{groupOf(c, pods, o)}.parked()
}

// draining decides whether a group stays on a machine that it would otherwise leave.
type draining struct{ *group }

func (g draining) stays() bool { return g.parked() || g.awaitsTurn() }

func (g draining) parked() bool { return maintenance.Parks(g.c, g.self.Home()) && g.tied() }

// tied reports whether a pod ties the group to its home, and no person has chosen another machine or ruled that one out.
func (g draining) tied() bool {
	home := g.self.Home()
	ties, ok := g.pods.(Ties)
	if !ok || g.requested() != "" || !g.suits(home) {
		return false
	}

	tied := slices.ContainsFunc(g.volumes, func(s State) bool { return ties.Ties(g.c, s.Key) })
	return tied && !slices.ContainsFunc(g.volumes, func(s State) bool { return s.Home() != home })
}

// Turns is the part of [Pods] that knows when deployments let their pods move. It is optional.
type Turns interface {
	// Turn reports whether a pod needs a turn to leave its machine, and whether it has it.
	Turn(c lifecycle.Cluster, pod *lifecycle.Object) (needed, given bool)
}

// awaitsTurn reports whether the group's pods may not move yet. One turn is enough, since two of them may never have theirs at once.
func (g draining) awaitsTurn() (awaits bool) {
	turns, ok := g.pods.(Turns)
	if !ok || g.requested() != "" {
		return false
	}

	for _, u := range g.users {
		needed, given := turns.Turn(g.c, u.Pod)
		if given {
			return false
		}
		awaits = awaits || (needed && u.Placed == g.self.Home())
	}
	return awaits && g.self.Destination() == g.self.Home()
}
