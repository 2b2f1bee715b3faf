package sim

import (
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/peer"
	"starling.dev/starling/sim/random"
	"starling.dev/starling/sim/specs"
)

// maintain makes people drain, resume and reboot machines, beside a rolling deployment and a database that can fail over.
func (p *people) maintain() {
	w, r := p.w, random.New(p.w.cfg.Seed, "maintenance")
	p.write(random.Pick(r, w.running()), "apply database", specs.Database(r, 1))
	p.roll()
	w.every(5*rollEvery, r, p.roll)

	switchTo := func(m *machine, target string) {
		if up := w.running(); w.faulty && len(up) > 0 {
			edit := peer.Edit{Kind: peer.EditPatch, Key: machineKey(m.name), Fields: api.Fields{"lifecycle.target": api.Str(target)}}
			p.write(random.Pick(r, up), "switch machine/"+m.name+" "+target, edit)
		}
	}
	w.every(15*time.Second, r, func() {
		m := random.Pick(r, w.members())
		switchTo(m, api.TargetDrained)
		w.after(r.About(10*time.Second), func() { switchTo(m, api.TargetReady) })
	})
	w.every(8*time.Second, r, func() {
		for _, m := range w.running() {
			hasDatabase := len(m.host.guards) > 0
			if m.host.shutdown.ID == 0 && (hasDatabase || r.Chance(0.02)) {
				shutdown{m, func() { w.after(r.Between(time.Second, 90*time.Second), m.start) }}.begin()
				return
			}
		}
	})
}
