package sim

import (
	"slices"
	"time"

	"starling.dev/starling/feature/volumes/pair/pairtest"
	"starling.dev/starling/sim/random"
)

// pairs is the part of a world that [Config.Sync] adds: DRBD, the writes of pods, and the faults that aim at them.
type pairs struct {
	w       *World
	random  random.Source
	weather syncWeather
	network pairtest.Network
	check   *syncChecker
	// cut holds the time until which DRBD on a machine reaches no other one.
	cut map[*machine]time.Duration
	// isIdle means that the pods write nothing.
	isIdle bool
}

// syncWeather is the part of the weather that concerns synchronous volumes.
type syncWeather struct {
	faults       []func(*pairs, *machine)
	strike, edit time.Duration // mean intervals between those faults, and between actions of people
	// The probabilities that a command meets such a fault, takes seconds, or fails, and that a request is lost or late.
	ambush, slow, failing, loss float64
}

// pairsTick is the time of a trip between two devices.
const pairsTick = 50 * time.Millisecond

func newPairs(w *World) *pairs {
	r := random.New(w.cfg.Seed, "pairs")
	p := &pairs{w: w, random: r, check: newSyncChecker(w), cut: map[*machine]time.Duration{}}
	p.network = pairtest.Network{Reaches: p.reaches, BlockTime: r.Between(pairsTick, 600*time.Millisecond), Resyncing: p.check.resyncing}
	p.weather.edit = r.Between(4*time.Second, 20*time.Second)
	if !w.cfg.Calm {
		p.drawWeather()
	}
	w.after(pairsTick, p.tick)
	return p
}

func (p *pairs) drawWeather() {
	r, c := p.random, &p.weather
	if r.Chance(0.75) { // the usual weather leaves a pair little time in sync
		usual := p.w.weather
		p.w.weather = drawWeather(r, true)
		p.w.weather.join, p.w.weather.remove, p.w.weather.minority, p.w.weather.bootIDs = 2*usual.join, usual.remove, usual.minority, true
	}
	for _, fault := range []func(*pairs, *machine){
		(*pairs).cutPower, (*pairs).cutAllPower, (*pairs).killPeer, (*pairs).isolate, (*pairs).cutLink, (*pairs).failDisk,
		(*pairs).disconnect, (*pairs).shutDown, (*pairs).restore,
	} {
		if r.Chance(0.45) {
			c.faults = append(c.faults, fault)
		}
	}
	c.strike = r.Between(5*time.Second, 30*time.Second)
	c.edit = sometimes(r, 0.7, 4*time.Second, 30*time.Second)
	upTo := func(most float64) float64 { return max(0, most*(2*r.Float64()-1)) }
	c.ambush, c.slow, c.failing, c.loss = upTo(0.05), upTo(0.05), upTo(0.03), upTo(0.1)
}

// close ends all coroutines.
func (p *pairs) close() {
	for _, m := range p.w.machines {
		m.host.sync.disk.killAll()
	}
}

func (p *pairs) reaches(a, b int) bool {
	from, to := p.w.machines[a], p.w.machines[b]
	return p.w.net.open(from, to) && max(p.cut[from], p.cut[to]) <= p.w.now
}

func (p *pairs) loses() bool { return p.w.faulty && p.random.Chance(p.weather.loss) }

// images yields those of all machines.
func (p *pairs) images(yield func(*image) bool) {
	for _, m := range p.w.machines {
		for _, i := range m.host.sync.disk.images {
			if !yield(i) {
				return
			}
		}
	}
}

func (p *pairs) tick() {
	p.network.Step(pairsTick)
	for i := range p.images {
		if !p.isIdle && len(i.disk.m.host.pods) > 0 && p.random.Chance(0.4) {
			p.check.write(i, p.random.Chance(0.3))
		}
	}
	p.w.after(pairsTick, p.tick)
}

// mend ends the faults of links and disks.
func (p *pairs) mend() {
	clear(p.cut)
	for i := range p.images {
		i.Fault = pairtest.Healthy
	}
}

// strike lets a fault hit a machine, most often one with a device.
func (p *pairs) strike() {
	targets := p.w.members()
	for i := range p.images {
		if m := i.disk.m; i.Current().Exists && !m.gone {
			targets = append(targets, m, m, m, m)
		}
	}
	if m := random.Pick(p.random, targets); p.w.faulty && m.powered && len(p.weather.faults) > 0 {
		random.Pick(p.random, p.weather.faults)(p, m)
	}
}

// outage returns how long a fault lasts. Some outlast a lease.
func (p *pairs) outage() time.Duration {
	if p.random.Chance(0.4) {
		return p.random.Between(15*time.Second, 45*time.Second)
	}
	return p.random.About(3 * time.Second)
}

func (p *pairs) announce(m *machine, what string) {
	p.w.say("%s: %s", m.name, what)
	p.w.sometimes(what)
}

// afterOutage ends a fault, unless the end of the storm has done that.
func (p *pairs) afterOutage(mend func()) {
	p.w.after(p.outage(), func() {
		if p.w.faulty {
			mend()
		}
	})
}

func (p *pairs) cutPower(m *machine) {
	p.announce(m, "the power fails")
	m.cutPower()
	p.afterOutage(m.start)
}

func (p *pairs) cutAllPower(*machine) {
	for _, m := range p.w.members() {
		if slices.ContainsFunc(m.host.sync.disk.images, func(i *image) bool { return i.Current().Exists }) {
			p.cutPower(m)
		}
	}
}

func (p *pairs) killPeer(m *machine) {
	p.announce(m, "a peer is killed")
	m.kill()
	p.afterOutage(m.restartIfDown)
}

func (p *pairs) isolate(m *machine) {
	p.announce(m, "a machine is cut off")
	p.afterOutage(p.w.net.block(map[int]bool{m.index: true}, false))
}

func (p *pairs) cutLink(m *machine) {
	p.announce(m, "only the link of DRBD breaks")
	p.cut[m] = p.w.now + p.outage()
}

func (p *pairs) failDisk(m *machine) {
	fault := random.Pick(p.random, []pairtest.Fault{pairtest.FailsFlushes, pairtest.FailsAll})
	p.announce(m, map[pairtest.Fault]string{pairtest.FailsFlushes: "a disk fails to flush", pairtest.FailsAll: "a disk fails"}[fault])
	for _, i := range m.host.sync.disk.images {
		i.Fault, p.check.harmed[i.key] = fault, true
		p.afterOutage(func() { i.Fault = pairtest.Healthy })
	}
}

func (p *pairs) disconnect(m *machine) {
	p.announce(m, "DRBD is disconnected gracefully")
	for _, i := range m.host.sync.disk.images {
		i.DisconnectGracefully()
	}
}

func (p *pairs) shutDown(m *machine) {
	if m.core != nil && m.host.shutdown.ID == 0 {
		shutdown{m, func() { p.w.after(p.outage(), m.start) }}.begin()
	}
}

func (p *pairs) restore(m *machine) {
	p.w.say("%s: the volumes are backed up", m.name)
	restore := m.host.sync.disk.backUp()
	p.afterOutage(func() {
		p.cutPower(m)
		p.announce(m, "volumes are restored from an older copy")
		restore()
	})
}
