package sim

import (
	"time"

	"starling.dev/starling/sim/random"
)

// pause stops a peer's program for a while, like SIGSTOP. Its containers and their guards continue,
// and messages pile up. Afterwards the program continues as if nothing had happened.
func (w *World) pause() {
	r := w.random.damage
	m := random.Pick(r, w.members())
	if m.core == nil || m.paused > w.now {
		return
	}
	d := r.About(4 * time.Second)
	w.say("%s: the peer stands still for %v", m.name, d)
	w.sometimes("a peer is paused")
	m.pause(d)
}

func (m *machine) pause(d time.Duration) {
	m.paused = m.w.now + d
	m.later(d, m.resume)
}

// backlog is how many messages the kernel and the queue hold for a paused peer. After that the
// senders' streams are full.
const backlog = 2048

// hold keeps the next part of a turn until a paused peer continues. It reports whether the peer is paused.
func (m *machine) hold(do func()) bool {
	if m.paused <= m.w.now {
		return false
	}
	m.held = do
	return true
}

// resume ends a pause.
func (m *machine) resume() {
	if m.paused = 0; m.held != nil {
		m.later(0, m.held)
		m.held = nil
	}
}
