package sim

import (
	"time"

	"starling.dev/starling/sim/random"
)

// misdate boots one machine, or all of them, with a clock that is minutes to years off. The next
// boot corrects it.
func (w *World) misdate() {
	r := w.random.clocks
	of := []*machine{random.Pick(r, w.members())}
	if r.Chance(0.2) { // the time service is wrong
		of = w.members()
	}
	by := time.Minute << r.IntN(23)
	if r.Chance(0.3) {
		by = -by
	}
	w.sometimes("a machine boots with a wrong date")
	for _, m := range of {
		m.reboot(by)
	}
	w.after(r.About(5*time.Second), func() {
		for _, m := range of {
			m.reboot(0)
		}
	})
}

// reboot restarts the whole machine with a clock that is off by the given time.
func (m *machine) reboot(off time.Duration) {
	if m.off == off || m.gone {
		return
	}
	m.w.say("%s boots with a clock that is %v off", m.name, off)
	m.cutPower()
	m.off = off
	m.start()
}
