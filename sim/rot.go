package sim

import (
	"bytes"

	"starling.dev/starling/sim/random"
)

// rot damages the end of one log on a machine's disk. The next start detects that.
func (w *World) rot() {
	r := w.random.damage
	m := random.Pick(r, w.members())
	actors := m.disk.Actors()
	if len(actors) == 0 {
		return
	}
	actor := random.Pick(r, actors)
	batches := m.disk.Length(actor)
	if batches == 0 {
		return
	}
	w.say("%s: a log on the disk is damaged", m.name)
	w.sometimes("a log on a disk is damaged")
	m.end(false)
	m.disk.Rot(actor, r.IntN(batches))
	m.unsound = true
	w.check.damaged(m)
	w.after(w.downTime(), m.restartIfDown)
}

// misread sometimes flips a bit of the data that is read for others. They detect it by the
// signature.
func (m *machine) misread(raw []byte) []byte {
	r := m.w.random.damage
	if !m.w.faulty || !r.Chance(m.w.weather.misread) {
		return raw
	}
	m.w.sometimes("a read is wrong")
	raw = bytes.Clone(raw)
	raw[r.IntN(len(raw))] ^= byte(1 << r.IntN(8))
	return raw
}
