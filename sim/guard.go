package sim

import (
	"time"

	"starling.dev/starling/kinds/host"
)

// guard simulates the process beside a leased pod, like oci.RunGuard. It knows only the pod, a deadline and a tenure. It acts whether
// the peer runs or not, and whether the pod still needs a lease or not. It ends when its deadline is removed.
type guard struct {
	h     *simHost
	podID string
	// lease is the last one that was held.
	lease host.Lease
	// isOld means that it is of the old release, and never freezes.
	isOld bool

	// isFrozen is true from a freeze until the thaw or the kill. began and tenure are those of the last freeze.
	isFrozen bool
	began    time.Duration
	tenure   uint64
	// isKilling means that it has killed the pod since the deadline.
	isKilling bool
}

// The times of the real guard.
const (
	lookAgain = 100 * time.Millisecond
	readAgain = 500 * time.Millisecond
)

// lateKill is how long a pod runs on after a freeze that has failed. The real guard kills it at once, so this tests the lease's margin.
const lateKill = 500 * time.Millisecond

func (g *guard) watch() {
	m := g.h.m
	if g.h.guards[g.podID] == g && !m.w.hooks.unguarded {
		m.w.after(m.untilBoot(g.look()), g.watch)
	}
}

// look acts once, and returns the time until the next look.
func (g *guard) look() time.Duration {
	now := g.h.m.boot()
	switch {
	case g.isFrozen && g.lease.Tenure != g.tenure:
		g.kill("a frozen pod is killed for another tenure")
	case g.isFrozen && now-g.began > host.LongestFreeze:
		g.kill("a pod is killed after the longest freeze")
	}
	if g.lease.Until <= now {
		return g.stop()
	}

	g.isKilling = false
	g.thaw()
	return min(g.lease.Until-now, readAgain)
}

// stop makes sure that no container of the pod runs, and returns the time until the next look.
func (g *guard) stop() time.Duration {
	in := g.h.pods[g.podID]
	switch {
	case in == nil || (!in.runs() && !in.isFrozen()):
		g.isFrozen = false
	case !in.runs():
	case !fenced(in):
		g.h.m.w.fail(7, "%s: the guard of %s stops it, which needs no lease", g.h.m.name, in.name)
	case g.isFrozen:
		g.kill("a freeze does not take hold")
	case g.isKilling || g.isOld || g.lease.Tenure == 0:
		g.kill("a pod is killed without a freeze")
	case !g.freeze(in):
		return lateKill
	}
	return lookAgain
}

// freeze reports whether the pod has frozen. Otherwise it still runs at the next look.
func (g *guard) freeze(in *instance) bool {
	w := g.h.m.w
	g.isFrozen, g.began, g.tenure = true, g.h.m.boot(), g.lease.Tenure
	if w.faulty && w.random.leases.Chance(w.weather.leases.unfreezable) {
		return false
	}

	w.say("%s: the lease of %s is over; its guard freezes it", g.h.m.name, in.name)
	w.sometimes("a guard freezes")
	for _, c := range in.containers {
		c.isFrozen = !c.status.Exited
	}
	return true
}

// thaw ends a freeze, if there is one.
func (g *guard) thaw() {
	in, wasFrozen := g.h.pods[g.podID], g.isFrozen
	g.isFrozen = false
	if !wasFrozen || in == nil || !in.isFrozen() {
		return
	}

	w := g.h.m.w
	w.say("%s: the guard of %s thaws it", g.h.m.name, in.name)
	w.sometimes("a guard thaws")
	w.check.thawing(g.h, in)
	for _, c := range in.containers {
		c.isFrozen = false
	}
	w.check.alone(g.h, in)
	g.h.write()
}

func (g *guard) kill(why string) {
	g.isFrozen, g.isKilling = false, true
	in := g.h.pods[g.podID]
	if in == nil || (!in.runs() && !in.isFrozen()) {
		return
	}

	w := g.h.m.w
	w.say("%s: the guard of %s kills it: %s", g.h.m.name, in.name, why)
	w.sometimes("a guard kills")
	w.sometimes(why)
	g.h.kill(in)
}
