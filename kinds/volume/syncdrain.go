package volume

import (
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/lifecycle"
)

// A drain moves a synchronous copy if another machine fits. DRBD connects only two disks, so the volume has one until the new copy has
// caught up. So a machine that fails is not retried, and the copy returns to the drained machine if none succeeds.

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

	candidates := slices.Concat([]string{s.Status.String(fieldReplaced)}, oldPartners([]State{s}), s.assigned())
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
	return homeWorks && s.syncStatus().State() == host.SyncCatchingUp
}

// evacuated returns the machine whose synchronous copies should move or are moving, or "".
func (g *group) evacuated() string {
	for _, s := range g.volumes {
		holder := s.copyHolder()
		isLeaving := maintenance.Drained(g.c, holder) || s.Status.Has(fieldReplaced)
		if holder == "" || !isLeaving || g.isInSyncWithout(holder) || g.silentFor(holder, sparePatience) {
			continue
		}

		g.c.Follow(api.Key{Kind: "Machine"})
		return holder
	}
	return ""
}

// isInSyncWithout reports whether each synchronous volume of the group has a complete copy on another machine than the given one.
func (g *group) isInSyncWithout(machine string) bool {
	return !slices.ContainsFunc(g.volumes, func(s State) bool {
		partner := Partner(s)
		return s.Claim.Sync && (partner == "" || partner == machine || s.syncStatus().State() != host.SyncInSync)
	})
}

// canReplace reports whether another machine can get the synchronous copies that one has.
func (g *group) canReplace(machine string) bool {
	if g.evacuated() == "" {
		return false
	}

	g.c.Follow(api.Key{Kind: "Pod"})
	other, _ := g.essential().fit(constraints{Avoid: append(g.refused(), g.self.Home(), machine)})
	return other != ""
}

// refused returns the machines that have failed to take the copy. A volume with further copies may still use them.
func (g *group) refused() (machines []string) {
	if g.self.spec().Copies() > 1 || g.evacuated() == "" {
		return nil
	}

	for _, s := range g.volumes {
		machines = append(machines, s.Status.Strings(fieldRefused)...)
	}
	return machines
}

// evacuationTo returns [spreadStatus.Replaced] for the machines that should have a copy. If the copy had to return, it says why.
func (g *group) evacuationTo(assigned []string) (replaced, why string) {
	machine := g.evacuated()
	switch {
	case machine == "" || !g.self.Claim.Sync:
	case !slices.Contains(assigned, machine):
		replaced = machine
	case len(g.refused()) > 0 && maintenance.Drained(g.c, machine):
		why = fmt.Sprintf("its copy stays on the drained %s, since %s could not take it; `peer events %s` has the cause, "+
			"and `peer machine resume %[1]s` and another drain try again", machine, g.refused()[0], g.self.Key)
	}
	return replaced, why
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

// noteRefusal returns the failures after an attempt. evacuated is [evacuation.Evacuated].
func noteRefusal(out copyFailures, evacuated string, now time.Time, a attempt) copyFailures {
	if evacuated == "" {
		return copyFailures{Full: out.Full}
	}
	if a.partner == a.machine {
		out.FailingSince = time.Time{}
		return out
	}
	if a.dropped && a.machine != evacuated {
		out.Drops++
	}
	if !a.failed && out.Drops < maxDrops {
		return out
	}

	if out.FailingSince.IsZero() {
		out.FailingSince = now
	}
	isOverdue := now.Sub(out.FailingSince).Abs() >= attemptPatience
	switch {
	case a.machine == evacuated && isOverdue: // the volume is alone anyway, so the others get another chance
		out.Refused, out.FailingSince = nil, time.Time{}
	case a.machine != evacuated && (isOverdue || a.partner != evacuated): // attempts cost nothing while the old copy works
		out = copyFailures{Full: out.Full, Refused: slices.Compact(append(out.Refused, a.machine))}
	}
	return out
}
