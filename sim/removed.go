package sim

import (
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/sim/random"
)

// In this file machines leave the cluster. Some of them stay switched on. Their peer continues as a
// member until somebody tells it, while its pods are replaced elsewhere.

// remove removes a machine from the cluster permanently, as long as enough are left.
func (w *World) remove() {
	r := w.random.chaos
	in := w.members()
	if len(in) <= 3 || len(w.running()) < 2 {
		return
	}
	by, m := random.Pick(r, w.running()), random.Pick(r, in)
	if by == m || w.ranks.isAnchor(m) {
		return
	}
	m.distrusted = w.weather.linger && w.random.removed.Chance(0.5)
	w.removeAt(by, m, func() {
		if m.removed {
			return
		}
		w.sometimes("a machine is removed")
		m.gone, m.removed = true, true
		if m.lingers = m.core != nil && w.weather.linger && w.random.removed.Chance(0.7); m.lingers {
			w.linger(m, w.random.removed.Chance(0.7))
		} else {
			m.cutPower()
		}
		w.check.damaged(m) // its disk is permanently lost
		w.net.changed()
		w.after(0, w.forget) // later, since the answering machine may be one that only m had admitted; its turn ends first
	})
}

func (w *World) removeAt(by, m *machine, done func()) {
	cut := by.core.CutOf(m.id)
	m.cuts = append(m.cuts, cut)
	w.say("%s is removed at %s", m.name, by.name)
	w.manage(by, func(log *identity.Log, now time.Time) error {
		_, err := log.RemoveMachine(by.key, identity.ClockAt(now), identity.Remove{Machine: m.id, Reason: "taken out", Distrust: m.distrusted, Cut: cut})
		return err
	}, done)
	w.after(time.Second, func() { // a peer that ends gives no answer, and may have removed the machine
		if slices.ContainsFunc(w.running(), func(o *machine) bool { in, ok := o.core.Trust().ByID(m.id); return ok && in.Removed }) {
			done()
		}
	})
}

// removeAgain makes a person repeat the removal of machines that all others still consider members,
// because the disk with the removal was lost before another one had it.
func (w *World) removeAgain() {
	for _, m := range w.machines {
		known := func(o *machine) bool {
			in, ok := o.core.Trust().ByID(m.id)
			return ok && in.Removed
		}
		if up := w.running(); m.removed && len(up) > 0 && !slices.ContainsFunc(up, known) {
			w.sometimes("a removal is lost with its disk")
			w.removeAt(w.ranks.manager(up[0]), m, func() {})
			w.chores++ // until the peer has the request
			w.after(time.Second, func() { w.chores-- })
		}
	}
}

// linger lets a removed machine continue. People write through it during the storm. If told is set, the
// machine ends its peer and its pods some time after it can reach another one that knows.
func (w *World) linger(m *machine, told bool) {
	w.say("%s stays switched on", m.name)
	w.sometimes("a removed machine stays on")
	r := w.random.removed
	var next func()
	next = func() {
		switch {
		case !m.lingers:
			return
		case m.core == nil:
			m.start()
		case told && r.Chance(0.1) && slices.ContainsFunc(w.running(), func(o *machine) bool { return o.refuses(m) && w.net.open(o, m) }):
			w.say("%s is told of its removal", m.name)
			w.sometimes("a removed machine is told")
			w.switchOff(m)
			return
		case w.faulty && r.Chance(0.3):
			edit := peer.Edit{Kind: peer.EditPatch, Key: podKey(r.IntN(podNames)), Fields: api.Fields{"spec.labels.late": api.Str(fmt.Sprint(r.IntN(100)))}}
			w.people.ask(m, "edit "+edit.Key.Name, "user:dave", nil, []peer.Edit{edit})
		}
		w.net.changed() // others may have learned of the removal
		w.after(time.Second, next)
	}
	w.after(time.Second, next)
}

// switchOff ends a removed machine that stayed on.
func (w *World) switchOff(m *machine) {
	m.lingers = false
	m.cutPower()
}

// refuses reports whether a machine that runs ends its connections to another one.
func (m *machine) refuses(o *machine) bool {
	if !o.gone {
		return false
	}
	in, ok := m.core.Trust().ByID(o.id)
	return !o.lingers || !ok || in.Removed
}

// late reports whether a change counts for nothing since its machine was removed before. If the
// removal was repeated, the change lies outside of every cut.
func (c *checker) late(id crdt.ID) bool {
	s := c.changes[id]
	m := c.w.byID[c.owners[s.actor]]
	if m == nil || !m.removed || !m.distrusted && s.author[0] == 'u' {
		return false
	}
	return !slices.ContainsFunc(m.cuts, func(cut crdt.Heads) bool { return s.seq <= cut[s.actor].Seq })
}

// departed checks invariant 5 for removed machines: what they wrote after their removal is in the
// logs of members, and in no object.
func (c *checker) departed(m *machine) {
	for id, s := range c.changes { // the order has no effect
		if c.late(id) && m.disk.Last(s.actor) >= s.seq {
			c.w.sometimes("an entry of a removed machine counts for nothing")
			break
		}
	}
	for _, seen := range m.core.List("") {
		if seen.Folded == nil {
			continue
		}
		for path, cell := range seen.Folded.Fields() {
			if c.late(cell.Change) {
				c.w.fail(5, "%s of %s was written by a machine after its removal, as %s sees it", path, seen.Object.Key, m.name)
			}
		}
		for step := range seen.Folded.Registers() {
			if id, _, ok := seen.Folded.ResultChange(step); ok && c.late(id) {
				c.w.fail(5, "step %s of %s was done by a machine after its removal, as %s sees it", step, seen.Object.Key, m.name)
			}
		}
	}
}
