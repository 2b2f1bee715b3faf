package volume

import (
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/kinds/features"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/lifecycle"
)

// A drain moves a synchronous copy if another machine fits. DRBD connects only two disks, so the volume has one until the new copy has
// caught up. So a machine that fails is not retried, and the copy returns to the drained machine if none succeeds.

const (
	// fieldReplaced is the machine that had the synchronous copy, until its replacement is in sync.
	fieldReplaced = "status.loops." + loopScheduler + ".replaced"
	// fieldRefused lists the machines that could not take the copy of the drained machine.
	fieldRefused = "status.loops." + loopVolume + ".refused"
	// fieldFailing is since when the attempts to give one machine the copy have failed.
	fieldFailing = "status.loops." + loopVolume + ".failing"
	// fieldDrops counts how often the new machine has lost its connection while it was catching up.
	fieldDrops = "status.loops." + loopVolume + ".drops"
	// derivedEvacuated is the result of [group.evacuated], if there is one.
	derivedEvacuated = "evacuated"
)

const (
	// attemptPatience is how long the attempts with one machine may fail, if they do no harm.
	attemptPatience = 30 * time.Second
	// maxDrops is more than one, since a reboot of the home ends the connection too.
	maxDrops = 3
)

// CopyHolder returns the machine that keeps the copy of a synchronous volume, or whose copy is being replaced. Otherwise it returns "".
func CopyHolder(o *lifecycle.Object) string {
	if !Is(o.Key) || o.Deleted {
		return ""
	}
	return Of(o).copyHolder()
}

func (s State) copyHolder() string {
	if !s.Claim.Sync {
		return ""
	}

	candidates := slices.Concat([]string{s.Status.String(fieldReplaced)}, oldPartners([]State{s}), s.copies("status.copies"))
	for _, machine := range candidates {
		if machine != "" && machine != s.Home() {
			return machine
		}
	}
	return ""
}

// MovesCopy reports whether the drain of a volume's [CopyHolder] has to wait for a copy on another machine.
func MovesCopy(c lifecycle.Cluster, pods Pods, o *lifecycle.Object) bool {
	g := groupOf(c, pods, o)
	holder := g.self.copyHolder()
	if holder == "" || holder != g.evacuated() {
		return false
	}
	return g.self.Status.Has(fieldReplaced) || g.canReplace(holder)
}

// CopyCatchesUp reports whether the copy of a synchronous volume gets its blocks from a home that works. Otherwise its state is stale.
func CopyCatchesUp(c lifecycle.Cluster, o *lifecycle.Object) bool {
	s, hold := In(c, o), o.Results[StepHold]
	homeWorks := hold.Phase == lifecycle.PhaseDone && hold.Executor == s.Home() && c.Member(s.Home()).Alive
	return homeWorks && s.Status.String(fieldSyncState) == host.SyncCatchingUp
}

// evacuated returns the machine whose synchronous copies should move or are moving, or "". Peers of 0.3.0 move none.
func (g *group) evacuated() string {
	for _, s := range g.volumes {
		holder := s.copyHolder()
		isLeaving := maintenance.Drained(g.c, holder) || s.Status.Has(fieldReplaced)
		if holder == "" || !isLeaving || g.isInSyncWithout(holder) || g.lasted(g.c.Member(holder), sparePatience) {
			continue
		}

		g.c.Follow(api.Key{Kind: "Machine"})
		if features.Behind(g.c, features.Orderly) == "" {
			return holder
		}
	}
	return ""
}

// isInSyncWithout reports whether each synchronous volume of the group has a complete copy on another machine than the given one.
func (g *group) isInSyncWithout(machine string) bool {
	return !slices.ContainsFunc(g.volumes, func(s State) bool {
		partner := Partner(s)
		return s.Claim.Sync && (partner == "" || partner == machine || s.Status.String(fieldSyncState) != host.SyncInSync)
	})
}

// canReplace reports whether another machine can get the synchronous copies that one has.
func (g *group) canReplace(machine string) bool {
	if g.evacuated() == "" {
		return false
	}

	g.c.Follow(api.Key{Kind: "Pod"})
	other, _ := g.essential().fit(Wish{Avoid: append(g.refused(), g.self.Home(), machine)})
	return other != ""
}

// refused returns the machines that have failed to take the copy. A volume with further copies may still use them.
func (g *group) refused() (machines []string) {
	if g.self.Fields.Int("spec.copies") > 1 || g.evacuated() == "" {
		return nil
	}

	for _, s := range g.volumes {
		machines = append(machines, s.Status.Strings(fieldRefused)...)
	}
	return machines
}

// noteEvacuation adds fieldReplaced to the outputs of the step spread. If the copy had to return, it says why.
func (g *group) noteEvacuation(out lifecycle.Outputs) (why string) {
	machine := g.evacuated()
	switch {
	case machine == "" || !g.self.Claim.Sync:
	case !slices.Contains(out.Strings("status.copies"), machine):
		out[fieldReplaced] = api.Str(machine)
	case len(g.refused()) > 0 && maintenance.Drained(g.c, machine):
		why = fmt.Sprintf("its copy stays on the drained %s, since %s could not take it; `peer events %s` has the cause, "+
			"and `peer machine resume %[1]s` and another drain try again", machine, g.refused()[0], g.self.Key)
	}
	return why
}

// attempt is a run of the step copy that should give a machine the copy.
type attempt struct {
	machine string
	// failed is false if the machine has the copy, and if it was not asked.
	failed bool
	// dropped is true if it was connected, and no longer is.
	dropped bool
	// partner is the machine that gets the writes afterwards, or "".
	partner string
}

// noteRefusal updates fieldRefused, fieldFailing and fieldDrops in the outputs of the step copy.
func noteRefusal(out lifecycle.Outputs, in lifecycle.Inputs, a attempt) {
	evacuated := in.Fields.String(derivedEvacuated)
	if evacuated == "" {
		delete(out, fieldRefused)
		delete(out, fieldDrops)
	}
	if evacuated == "" || a.partner == a.machine {
		delete(out, fieldFailing)
		return
	}
	if a.dropped && a.machine != evacuated {
		out[fieldDrops] = api.Int(out.Int(fieldDrops) + 1)
	}
	if !a.failed && out.Int(fieldDrops) < maxDrops {
		return
	}

	if !out.Has(fieldFailing) {
		out[fieldFailing] = api.Time(in.Now)
	}
	isOverdue := in.Now.Sub(out.Time(fieldFailing)).Abs() >= attemptPatience
	switch refused := out.Strings(fieldRefused); {
	case a.machine == evacuated && isOverdue: // the volume is alone anyway, so the others get another chance
		delete(out, fieldRefused)
		delete(out, fieldFailing)
	case a.machine != evacuated && (isOverdue || a.partner != evacuated): // attempts cost nothing while the old copy works
		out[fieldRefused] = api.List(slices.Compact(append(refused, a.machine))...)
		delete(out, fieldDrops)
		delete(out, fieldFailing)
	}
}
