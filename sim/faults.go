package sim

import (
	"slices"
	"time"

	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/voters"
	"starling.dev/starling/sim/random"
)

// beginStorm starts the faults of the seed's weather.
func (w *World) beginStorm() {
	w.faulty = true
	c, r := w.weather, w.random.chaos
	w.every(c.clog, r, w.clog)
	w.every(c.partition, r, w.partition)
	w.every(c.suspicion, r, w.suspect)
	w.every(c.reconnects, r, w.reconnect)
	w.every(c.kill, r, w.kill)
	w.every(c.power, r, w.cutPower)
	w.every(c.full, r, w.fillDisk)
	w.every(c.wipe, r, w.wipe)
	w.every(c.restore, r, w.restore)
	w.every(c.jump, r, w.jump)
	w.every(c.misdate, w.random.clocks, w.misdate)
	w.every(c.overreach, w.random.clocks, w.overreach)
	w.every(c.impersonate, w.random.clocks, w.impersonate)
	w.every(c.trespass, r, w.trespass)
	w.every(c.forge, r, w.forge)
	d := w.random.damage
	w.every(c.equivocate, d, w.equivocate)
	w.every(c.malform, d, w.malform)
	w.every(c.usurp, w.random.voters, w.usurp)
	w.every(c.exaggerate, w.random.numbers, w.exaggerate)
	w.every(c.rot, d, w.rot)
	w.every(c.pause, d, w.pause)
	w.every(c.upgrade, d, w.upgrade)
	w.every(c.future, d, w.writeOfTheFuture)
	w.every(c.withdraw, w.random.compact, w.withdraw)
	w.every(c.strip, w.random.compact, w.strip)
	w.every(c.deadDisk, w.random.hardship, w.breakDisk)
	w.every(c.join, r, w.join)
	w.every(c.remove, r, w.remove)
	w.beginLeaseFaults()
	w.ranks.begin()
	w.places.begin()
	if w.cfg.Sync {
		return
	}
	if w.cfg.Maintenance {
		w.people.maintain()
		return
	}
	if w.cfg.Volumes || w.random.volumes.Chance(0.1) {
		w.beginVolumes()
	}
	if w.cfg.Volumes {
		return
	}
	w.people.begin()
	if c.trials {
		w.every(trialEvery, d, w.people.try)
	}
	if c.roll {
		w.every(rollEvery, d, w.people.roll)
	}
	if c.kinds {
		w.beginKinds()
	}
}

// endStorm mends everything, except for what was removed or lost.
func (w *World) endStorm() {
	w.say("the storm is over")
	w.faulty = false
	w.net.heal()
	if w.cfg.Sync {
		w.pairs.mend()
	}
	w.ranks.removeStolen()
	w.chooseBroken()
	w.upgradeAll()
	w.keepBroken()
	w.upgradeAll() // also the machines that are not left broken after all
	for _, m := range w.members() {
		m.mend()
	}
	w.chores++
	w.after(10*time.Second, func() {
		w.chores--
		w.removeAgain()
	})
}

// mend ends all faults of a machine.
func (m *machine) mend() {
	m.disk.Full = false
	m.repairDisk()
	m.resume()
	m.release()
	m.reboot(0)
	m.start()
	m.host.detached = false
	m.attached()
}

// downTime returns how long a peer stays down.
func (w *World) downTime() time.Duration { return w.random.chaos.About(4 * time.Second) }

func (w *World) kill() {
	m := random.Pick(w.random.chaos, w.members())
	if m.core == nil {
		return
	}
	w.say("%s: the peer is killed", m.name)
	w.sometimes("a peer is killed")
	m.kill()
	w.after(w.downTime(), m.restartIfDown)
}

func (w *World) cutPower() {
	m := random.Pick(w.random.chaos, w.members())
	if !m.powered {
		return
	}
	w.say("%s: the power fails", m.name)
	w.sometimes("the power fails")
	m.cutPower()
	w.after(w.downTime(), m.start)
}

func (w *World) clog() {
	r := w.random.chaos
	a, b := random.Pick(r, w.machines), random.Pick(r, w.machines)
	w.net.links[a.index][b.index].clog = w.now + r.About(2*time.Second)
	w.sometimes("a link is clogged")
}

// partition cuts off a random part of the cluster for a while.
func (w *World) partition() {
	r := w.random.chaos
	side := map[int]bool{}
	for i := range w.machines {
		side[i] = r.Chance(0.5)
	}
	oneWay := w.weather.oneWay && r.Chance(0.5)
	mend := w.net.block(side, oneWay)
	w.sometimes(map[bool]string{true: "a one-way partition", false: "a partition"}[oneWay])
	w.say("partition %s one way=%v", w.names(side), oneWay)
	w.after(r.About(10*time.Second), func() {
		if w.faulty {
			w.say("partition %s is mended", w.names(side))
			mend()
		}
	})
}

func (w *World) names(side map[int]bool) (list string) {
	for i, m := range w.machines {
		if side[i] {
			list += m.name + " "
		}
	}
	return list + "| others"
}

func (w *World) suspect() {
	r := w.random.chaos
	if a, b := random.Pick(r, w.machines), random.Pick(r, w.machines); a != b {
		w.net.suspect(a, b, r.About(3*time.Second))
	}
}

func (w *World) reconnect() {
	r := w.random.chaos
	if a, b := random.Pick(r, w.machines), random.Pick(r, w.machines); a != b {
		w.net.reconnect(a, b, r.About(time.Second))
	}
}

func (w *World) fillDisk() {
	m := random.Pick(w.random.chaos, w.members())
	if m.disk.Full {
		return
	}
	m.disk.Full = true
	w.say("%s: the disk is full", m.name)
	w.sometimes("a disk is full")
	w.after(w.random.chaos.About(5*time.Second), func() { m.disk.Full = false })
}

// wipe loses a machine's disk. The machine is set up again with its old key, as by a join.
func (w *World) wipe() { w.replaceDisk(random.Pick(w.random.chaos, w.members())) }

func (w *World) replaceDisk(m *machine) {
	sponsor := w.sponsor(m)
	if sponsor == nil {
		return
	}
	w.say("%s: the disk is lost; %s takes it in again", m.name, sponsor.name)
	w.sometimes("a disk is wiped")
	m.cutPower()
	m.disk.Wipe()
	m.host.volumes.Wipe()
	if w.cfg.Sync {
		m.host.sync.disk.wipe()
	}
	m.unsound, m.diskDead = false, false
	w.check.damaged(m)
	if err := m.install(sponsor.core.AuthLog().Since(0), voters.SaveJoin()); err != nil {
		w.say("%s: %v", m.name, err)
	}
	w.forget()
	w.after(w.downTime(), m.start)
}

// forget removes machines from the cluster that the older machines no longer know. The disks with
// their admission were lost or removed, and peers ignore strangers.
func (w *World) forget() {
	known := w.admitted()
	for _, m := range w.members() {
		if slices.Contains(known, m) {
			continue
		}
		w.say("%s: nobody knows that it was admitted", m.name)
		w.sometimes("an admission is lost with its disks")
		for _, o := range w.machines { // a removed machine must not tell of it later
			if o.lingers {
				w.switchOff(o)
			}
		}
		m.cutPower()
		m.gone = true
		w.check.damaged(m)
		w.net.changed()
	}
}

// admitted returns the oldest member, and all that it knows directly or through others.
func (w *World) admitted() []*machine {
	all := w.members()
	known := slices.Clone(all[:min(1, len(all))])
	for i := 0; i < len(known); i++ {
		for _, m := range all {
			if !slices.Contains(known, m) && (m.index < w.cfg.Peers || known[i].knows(m)) {
				known = append(known, m)
			}
		}
	}
	return known
}

// sponsor returns another machine that runs and knows m, or nil.
func (w *World) sponsor(m *machine) *machine {
	var able []*machine
	for _, s := range w.running() {
		if s == m {
			continue
		}
		if _, ok := s.core.Trust().ByID(m.id); ok {
			able = append(able, s)
		}
	}
	if len(able) == 0 {
		return nil
	}
	return random.Pick(w.random.chaos, able)
}

// restore replaces a machine's disk with an older copy.
func (w *World) restore() {
	r := w.random.chaos
	m := random.Pick(r, w.members())
	back := 1 + r.IntN(60)
	w.say("%s: the disk is restored from a copy %d commits old", m.name, back)
	w.sometimes("a disk is restored from an older copy")
	if w.random.damage.Chance(0.5) {
		m.end(false)
		w.sometimes("a disk is restored while containers run")
	} else {
		m.cutPower()
	}
	if err := m.disk.Restore(back); err != nil {
		w.fail(2, "%s: restore: %v", m.name, err)
	}
	m.unsound = true
	w.check.damaged(m)
	w.forget()
	w.after(w.downTime(), m.start)
}

func (w *World) jump() {
	r := w.random.chaos
	m := random.Pick(r, w.members())
	by := r.Between(-3*time.Second, 10*time.Second)
	m.skew += by
	w.say("%s: the clock jumps by %v", m.name, by)
	w.sometimes("a clock jumps")
}

// join admits and starts one more machine.
func (w *World) join() {
	if len(w.machines) >= 2*w.cfg.Peers+2 || len(w.running()) == 0 {
		return
	}
	sponsor := w.ranks.manager(random.Pick(w.random.chaos, w.running()))
	i, life := len(w.machines), sponsor.life
	w.say("%s joins through %s", machineName(i), sponsor.name)
	w.manage(sponsor, func(log *identity.Log, now time.Time) error { return w.admit(log, i, now) }, func() {
		if len(w.machines) != i || sponsor.life != life {
			return
		}
		w.sometimes("a machine joins")
		m := w.addMachine(i, sponsor.core.AuthLog().Since(0))
		if w.broken[sponsor] { // no other machine could know it
			w.broken[m] = true
		}
		for _, o := range w.machines[:i] {
			if w.broken[o] != w.broken[m] {
				w.net.links[o.index][i].blocks++
				w.net.links[i][o.index].blocks++
			}
		}
		w.after(time.Second, m.start)
	})
}

func (w *World) admit(log *identity.Log, i int, now time.Time) error {
	if w.cfg.Members {
		return w.ranks.invite(log, i, now)
	}
	body := identity.Admit{PublicKey: publicOf(newKey(w.cfg.Seed, machineName(i))), Name: machineName(i)}
	rec, err := log.Sign(w.root, identity.ClockAt(now), body)
	if err != nil {
		return err
	}
	_, err = log.Add(rec.Bytes())
	return err
}

// manage posts a Manage event. It calls done once the new records are durable.
func (w *World) manage(m *machine, do func(*identity.Log, time.Time) error, done func()) {
	w.people.last++
	w.people.waiting[w.people.last] = asked{m, "manage", func(a peer.Answer) {
		if a.Err == nil {
			done()
		}
	}}
	m.post(peer.Manage{Request: w.people.last, Do: do})
}
