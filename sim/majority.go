package sim

import (
	"maps"
	"slices"
)

// This file tests liveness: the storm ends only for a majority of the voters. The rest of the
// cluster must come to rest while the others stay broken. After that they are mended as well. If the
// working voters are no quorum after all, since some lost their disks, a person mends the others earlier.

// chooseBroken draws the machines that stay broken. In the view of every machine a majority of the
// voters keeps working.
func (w *World) chooseBroken() {
	w.broken = map[*machine]bool{}
	if !w.weather.minority {
		return
	}
	r := w.random.damage
	list := w.members()
	r.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	for _, m := range list {
		if !r.Chance(0.5) || w.ranks.isAnchor(m) {
			continue
		}
		if w.broken[m] = true; !w.enough() {
			delete(w.broken, m)
		}
	}
}

// enough reports whether the working machines are a majority of the voters, in the view of every
// machine.
func (w *World) enough() bool {
	for _, m := range w.machines {
		if m.core == nil || m.gone {
			continue
		}
		voters := m.core.Voters().Machines()
		whole := 0
		for _, v := range voters {
			if o := w.byID[v]; !o.gone && !w.broken[o] {
				whole++
			}
		}
		if whole <= len(voters)/2 {
			return false
		}
	}
	return len(w.members()) > 0 && (!w.cfg.Members || !w.broken[w.machines[anchorIndex]])
}

// keepTogether also marks machines as broken that the other working machines do not know. The
// machine that could introduce them is broken, and peers ignore strangers.
func (w *World) keepTogether() {
	broken := w.broken
	left := w.members()
	for len(left) > 0 {
		part := left[:1:1]
		for i := 0; i < len(part); i++ {
			for _, m := range left {
				if !slices.Contains(part, m) && part[i].knows(m) && m.knows(part[i]) {
					part = append(part, m)
				}
			}
		}
		left = slices.DeleteFunc(left, func(m *machine) bool { return slices.Contains(part, m) })
		w.broken = maps.Clone(broken)
		for _, m := range w.members() {
			w.broken[m] = !slices.Contains(part, m)
		}
		if w.enough() {
			return
		}
	}
	w.broken = map[*machine]bool{}
}

// knows reports whether a machine's peer, or else its disk, has the admission of another machine.
func (m *machine) knows(o *machine) bool {
	if m.core != nil {
		_, ok := m.core.Trust().ByID(o.id)
		return ok
	}
	log, err := m.readLog()
	if err != nil {
		return false
	}
	_, ok := log.Snapshot().ByID(o.id)
	return ok
}

// keepBroken switches the broken machines off, or disconnects them.
func (w *World) keepBroken() {
	if len(w.broken) > 0 {
		w.keepTogether()
	}
	maps.DeleteFunc(w.broken, func(_ *machine, is bool) bool { return !is })
	side := map[int]bool{}
	for i, m := range w.machines {
		if !w.broken[m] {
			continue
		}
		w.say("%s stays broken", m.name)
		w.sometimes("a minority stays broken")
		side[i] = true
		if w.random.damage.Chance(0.5) {
			m.cutPower()
		}
	}
	w.net.block(side, false)
}

// mendRest mends the machines that stayed broken.
func (w *World) mendRest() {
	w.say("the rest is mended")
	w.broken = nil
	w.net.heal()
	w.upgradeAll()
	for _, m := range w.members() {
		m.mend()
	}
}
