package sim

import (
	"slices"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
)

// This file drives a core like peer.Driver: it gathers events, steps the core, makes the turn durable
// with one sync, and only then releases its effects.

const (
	// turnLimit is the maximum number of events in one turn, as in peer.Driver.
	turnLimit = 512
	// turnTime is the virtual time of a turn. Events that arrive meanwhile share the turn.
	turnTime = 50 * time.Microsecond
	// reopenAfter is the pause before a failed disk is opened again.
	reopenAfter = 2 * time.Second
	// serveBytes limits the data that is read from disk for one message.
	serveBytes = 1 << 20
)

// post adds an event to the peer's inbox, if the peer runs.
func (m *machine) post(e peer.Event) {
	if m.core == nil {
		return
	}
	m.inbox = append(m.inbox, e)
	m.w.check.queue(m, "inbox", len(m.inbox))
	m.schedule()
}

// schedule schedules a turn, unless one is scheduled already.
func (m *machine) schedule() {
	if !m.turning {
		m.turning = true
		m.later(turnTime, m.begin)
	}
}

// turn steps the core, and carries out its Ready up to the sync.
func (m *machine) turn() {
	if m.hold(m.begin) {
		return
	}
	now, n := m.clock(), min(len(m.inbox), turnLimit)
	done := m.computing()
	m.core.Boot(m.boot())
	if n == 0 {
		m.core.Step(now, peer.Tick{})
	}
	for _, e := range m.inbox[:n] {
		m.core.Step(now, e)
	}
	m.inbox = slices.Delete(m.inbox, 0, n)
	m.w.figures.Turns++
	m.ready = m.core.Ready()
	done()
	r := &m.ready
	for _, e := range r.Relay {
		m.send(e)
	}
	if m.w.hooks.early != nil {
		early := m.w.hooks.early(m, r)
		m.effects(&early)
	}
	if r.Commit.Empty() {
		m.finish(r)
		return
	}
	m.commit(r)
}

// commit makes the turn durable. If that fails, the core ends, since a sync must never be retried.
func (m *machine) commit(r *peer.Ready) {
	c := r.Commit
	if m.isOld {
		c = m.commitAsOld(c)
	}
	if m.w.hooks.commit != nil {
		c = m.w.hooks.commit(m, c)
	}
	if err := m.disk.Write(c); err != nil {
		m.diskFailed(err)
		return
	}
	m.w.figures.Commits++
	if m.w.hooks.unsynced != nil && m.w.hooks.unsynced(m) {
		m.finish(r)
		return
	}
	m.later(m.w.random.disk.Between(50*time.Microsecond, m.w.weather.sync), func() { m.synced(r) })
}

// synced ends a sync.
func (m *machine) synced(r *peer.Ready) {
	if m.hold(func() { m.synced(r) }) {
		return
	}
	if err := m.disk.Sync(); err != nil {
		m.diskFailed(err)
		return
	}
	m.unsound = false // the results of the start check are durable now
	m.finish(r)
}

// diskFailed replaces the core after a pause, as peer.Driver does. The disk may hold the commit all the
// same, so the machine forgets the end of its log, and begins a new one.
func (m *machine) diskFailed(err error) {
	m.w.say("%s: %v", m.name, err)
	m.w.sometimes("a commit failed")
	m.witness = crdt.HighWater{}
	reopen := m.close(m.w.random.disk.Chance(0.5))
	m.w.after(reopenAfter, func() {
		if m.powered && m.core == nil {
			reopen()
		}
	})
}

// restartIfDown starts the peer again, as systemd does, unless the machine is off.
func (m *machine) restartIfDown() {
	if m.powered {
		m.start()
	}
}

// finish releases the effects of a durable turn.
func (m *machine) finish(r *peer.Ready) {
	// As in the daemon, only an own write sets the witness. The mark on the disk may be that of an
	// older copy, so it must never become the witness.
	if own := r.Commit.HighWater; !own.Actor.IsZero() {
		m.witness = own
	}
	m.w.check.turned(m, r)
	m.effects(r)
	done := m.computing()
	m.core.Advance()
	done()
	m.verifier.Update(m.core.Trust())
	m.turning = false
	if r.Rebuild {
		m.w.say("%s: the core is rebuilt", m.name)
		m.w.sometimes("a core is rebuilt")
		m.rebuild()
		return
	}
	if m.w.random.rest.Chance(m.w.check.rate(0.005)) {
		m.save()
	}
	if len(m.inbox) > 0 || len(r.Serve) > 0 {
		m.schedule()
		return
	}
	m.sleep(r.Wake)
}

// rebuild replaces the core by a new one from the disk.
func (m *machine) rebuild() { m.close(false)() }

// close ends the core. It returns a function that starts the next one from the disk. As in peer.Driver,
// that one learns at once what the old one knew of the other machines. Otherwise it would take them
// for silent, and act for them.
func (m *machine) close(survives bool) (reopen func()) {
	known := slices.DeleteFunc(m.core.Outside(), func(e peer.Event) bool {
		_, is := e.(engine.ShuttingDown)
		return is // a simulated shutdown ends with its core
	})
	for _, e := range m.inbox {
		switch e.(type) {
		case peer.Membership, peer.Connection, engine.Probed:
			known = append(known, e)
		}
	}
	views := slices.Clone(m.w.net.views[m.index])
	m.end(survives)
	return func() {
		m.start()
		for i, v := range views {
			now := &m.w.net.views[m.index][i]
			now.alive, now.connected = v.alive, v.connected
		}
		m.w.net.changed()
		for _, e := range known {
			m.post(e)
		}
	}
}

// effects carries out everything that must wait for the sync.
func (m *machine) effects(r *peer.Ready) {
	for _, e := range r.Send {
		m.send(e)
	}
	for _, s := range r.Serve {
		m.serve(s)
	}
	for _, id := range r.Cancel {
		if a := m.actions[id]; a != nil {
			a.cancel()
		}
	}
	for _, l := range r.Leases {
		m.host.Tell(l)
	}
	for _, a := range r.Start {
		m.act(a)
	}
	for _, a := range r.Answers {
		m.w.people.answered(m, a)
	}
}

// sleep schedules a turn for the time at which the core wants to wake.
func (m *machine) sleep(wake time.Time) {
	m.wake++
	m.w.check.waking(m, wake)
	if wake.IsZero() {
		return
	}
	mine := m.wake
	m.later(max(wake.Sub(m.clock()), 0), func() {
		if m.wake == mine {
			m.schedule()
		}
	})
}

func (m *machine) send(e wire.Envelope) {
	if m.isOld {
		e.Message = m.asOld(e.Message)
	}
	if m.w.hooks.send != nil {
		for _, altered := range m.w.hooks.send(m, e) {
			m.w.net.send(m, altered)
		}
		return
	}
	m.w.net.send(m, e)
}

// serve sends ranges of the log, up to the limit of one answer.
func (m *machine) serve(s turn.Serve) {
	m.w.sometimes("entries served from disk")
	var batches [][]byte
	size, sent := 0, 0
	for _, r := range s.Ranges {
		if sent+size >= peer.ServeLimit {
			break
		}
		for _, raw := range m.disk.ReadRange(r, serveBytes) {
			raw = m.misread(raw)
			if size+len(raw) > serveBytes && len(batches) > 0 {
				m.send(wire.Envelope{To: s.To, Message: wire.Push{Batches: batches, Fresh: s.Fresh}})
				sent += size
				batches, size = nil, 0
			}
			batches, size = append(batches, raw), size+len(raw)
		}
	}
	if len(batches) > 0 {
		m.send(wire.Envelope{To: s.To, Message: wire.Push{Batches: batches, Fresh: s.Fresh, Last: true}})
	}
}

// receive receives a message from the network, and checks it as peer.Driver does.
func (m *machine) receive(from crdt.MachineID, msg wire.Message) {
	if m.core == nil || m.paused > m.w.now && len(m.inbox) >= backlog {
		return
	}
	if sender, ok := m.verifier.Snapshot().ByID(from); !ok || sender.Removed {
		m.w.sometimes("a message of a stranger")
		return
	}
	if m.isOld {
		msg = m.asOld(msg)
	}
	m.w.net.leases.received(msg)
	done := m.computing()
	checked, err := m.verifier.Message(msg)
	done()
	if err != nil {
		m.w.sometimes("entries refused at the door")
	}
	m.post(peer.Received{From: from, Message: checked})
}
