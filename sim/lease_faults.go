package sim

import (
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/peer"
	"starling.dev/starling/sim/random"
)

// leaseWeather is the part of the weather that concerns leases.
type leaseWeather struct {
	drift bool // boot-time clocks drift, and start again at a boot
	// early means that gossip takes as long as the real one, and gives up early like it.
	early bool
	// graces are those that people choose from. Without any, the specs keep theirs.
	graces []time.Duration
	// The probabilities that a machine begins with the old release, that a freeze does not take hold, and that a holder is cut off
	// while its lease shrinks.
	old, unfreezable, ambush float64
	// The mean intervals between changes of a grace, planned restarts, changes of a release, and holders that are cut off.
	regrace, restart, release, isolate time.Duration
}

// drawLeases uses its own stream. Short graces, drift and mixed releases each occur with the given probability.
func (w *weather) drawLeases(s random.Source, p float64) {
	c := leaseWeather{drift: s.Chance(p), early: s.Chance(0.7), unfreezable: max(0, s.Float64()-0.7)}
	c.restart = sometimes(s, p/2, 5*time.Second, 30*time.Second)
	if s.Chance(p) {
		c.graces = []time.Duration{time.Second, time.Second, time.Second, 2 * time.Second, 5 * time.Second, 8 * time.Second, 12 * time.Second}
		c.regrace = sometimes(s, 0.5, 3*time.Second, 20*time.Second)
		c.isolate = sometimes(s, p, 8*time.Second, 30*time.Second)
		c.ambush = 0.1 * s.Float64()
	}
	if s.Chance(p) {
		c.old, c.release = 0.4*s.Float64(), s.Between(5*time.Second, 40*time.Second)
	}
	w.leases = c
}

func (w *World) beginLeaseFaults() {
	c, r := w.weather.leases, w.random.leases
	w.every(c.regrace, r, w.regrace)
	w.every(c.restart, r, w.restart)
	w.every(c.release, r, w.changeRelease)
	w.every(c.isolate, r, func() {
		holders := slices.DeleteFunc(w.running(), func(m *machine) bool { return len(m.host.guards) == 0 })
		if len(holders) > 0 {
			w.isolate(random.Pick(r, holders))
		}
	})
}

// drawGrace returns the fields that give a pod and its volumes with copies another grace.
func (w *World) drawGrace(spec api.Fields) api.Fields {
	value := api.Duration(random.Pick(w.random.leases, w.weather.leases.graces))
	f := api.Fields{"spec.grace": value}
	for path := range spec {
		if volume, ok := strings.CutSuffix(path, ".copies"); ok && strings.HasPrefix(path, "spec.volumes.") {
			f[volume+".grace"] = value
		}
	}
	return f
}

// addGraces gives the pods that people apply one of the weather's graces.
func (w *World) addGraces(edits []peer.Edit) {
	if len(w.weather.leases.graces) == 0 {
		return
	}
	for i, e := range edits {
		if e.Kind == peer.EditApply && e.Key.Kind == pod.Kind().Table.Name {
			edits[i].Fields = e.Fields.Clone()
			maps.Copy(edits[i].Fields, w.drawGrace(e.Fields))
		}
	}
}

// regrace changes the grace of a pod that has a guard.
func (w *World) regrace() {
	m := random.Pick(w.random.leases, w.members())
	if m.core == nil || len(m.host.guards) == 0 {
		return
	}
	seen, ok := m.core.ByID(random.Pick(w.random.leases, sortedIDs(m.host.guards)))
	if !ok {
		return
	}

	w.sometimes("a grace changes")
	w.people.write(m, "change the grace of "+seen.Key.Name, peer.Edit{Kind: peer.EditPatch, Key: seen.Key, Fields: w.drawGrace(seen.Fields)})
}

// restart restarts a peer as planned.
func (w *World) restart() {
	m := random.Pick(w.random.leases, w.members())
	m.stop(func() {
		w.say("%s: the peer restarts", m.name)
		w.sometimes("a peer restarts as planned")
		w.after(w.random.leases.About(2*time.Second), m.restartIfDown)
	})
}

// isolate cuts off a holder for about as long as its pods may stay frozen. Meanwhile the others may restart, or lose its successor.
func (w *World) isolate(holder *machine) {
	r := w.random.leases
	if r.Chance(0.4) {
		w.seesaw(holder, w.cutOff(holder, 20*time.Second), w.now+15*time.Second)
		return
	}

	w.cutOff(holder, r.Between(5*time.Second, 24*time.Second))
	if !r.Chance(0.3) {
		return
	}
	for _, m := range w.running() {
		if m != holder {
			m.kill()
			w.after(r.About(200*time.Millisecond), m.restartIfDown)
		}
	}
}

// seesaw waits for a successor of a holder that is cut off, and cuts that off too. The holder returns when the lease is about to be free.
func (w *World) seesaw(holder *machine, mend func(), until time.Duration) {
	if !w.faulty || w.now > until {
		return
	}
	for _, m := range w.running() {
		isGuarded := func(id string) bool { return m.host.guards[id] != nil }
		if m != holder && slices.ContainsFunc(sortedIDs(holder.host.guards), isGuarded) {
			w.sometimes("a successor is cut off")
			w.cutOff(m, 15*time.Second)
			w.after(w.random.leases.Between(6*time.Second, 10*time.Second), mend)
			return
		}
	}
	w.after(200*time.Millisecond, func() { w.seesaw(holder, mend, until) })
}

// cutOff disconnects a machine for a time, or until the result is called.
func (w *World) cutOff(m *machine, d time.Duration) (mend func()) {
	if !w.faulty { // nothing would mend it
		return func() {}
	}

	w.say("%s is cut off", m.name)
	unblock := w.net.block(map[int]bool{m.index: true}, false)
	mend = func() {
		if w.faulty {
			w.say("%s is no longer cut off", m.name)
			unblock()
		}
	}
	w.after(d, mend)
	return mend
}
