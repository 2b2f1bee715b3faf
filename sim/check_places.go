package sim

import (
	"fmt"

	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/sched"
)

// discord checks invariant 23 in a world with places. It returns two working machines that expect different machines to run a step,
// or "".
func discord(w *World) string {
	if !w.places.enabled {
		return ""
	}
	type choice struct{ runner, seenBy string }
	choices := map[string]choice{}
	for _, m := range w.running() {
		for _, o := range m.core.List("") {
			for _, s := range o.Eval.Steps {
				step := s.Step + " of " + o.Object.Key.String()
				other, known := choices[step]
				switch {
				case s.Machine == "" || !decidedByExecutor(o, s):
				case !known:
					choices[step] = choice{s.Machine, m.name}
				case other.runner != s.Machine:
					return fmt.Sprintf("%s leaves %s to %s, and %s to %s", m.name, step, s.Machine, other.seenBy, other.runner)
				}
			}
		}
	}
	return ""
}

// decidedByExecutor reports whether a step is done, and would run on the object's executor if it had to run again.
func decidedByExecutor(o engine.Seen, s lifecycle.StepState) bool {
	for _, loop := range o.Kind.Loops {
		for _, step := range loop.Steps {
			if step.Name == s.Step {
				return step.Where != lifecycle.OnMachine && s.State == lifecycle.StateDone
			}
		}
	}
	return false
}

// crowdedZone checks invariant 24. It returns a zone with half of the voters although three zones have managers, or "".
func crowdedZone(w *World) string {
	if !w.places.enabled || len(w.broken) > 0 {
		return ""
	}
	core := w.running()[0].core
	seats, named := map[string]int{}, map[string]bool{}
	for _, m := range core.Members() {
		zone := ""
		if o, ok := core.See(machineKey(m.Name)); ok && !o.Object.Deleted {
			zone = selector.ZoneOf(o.Object)
		}
		if m.Voter {
			seats[zone]++
		}
		if m.Voter && !m.Alive {
			return "" // no voter resigns then
		}
		if zone != "" && m.Alive && !m.Member {
			named[zone] = true
		}
	}

	all := len(core.Voters().Seats)
	if len(named) < sched.MinZones {
		return ""
	}
	for _, zone := range sortedIDs(seats) {
		if all-seats[zone] <= all/2 {
			return fmt.Sprintf("the zone %q has %d of %d voters, although %d zones have managers", zone, seats[zone], all, len(named))
		}
	}
	if all < len(core.Trust().Managers()) && all < identity.MaxVoters {
		w.sometimes("a manager has no seat because of its zone")
	}
	return ""
}
