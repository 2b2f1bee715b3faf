package peer

import (
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/turn"
)

// receiveMembership handles a hint from gossip.
func (c *Core) receiveMembership(e Membership) {
	if e.Machine == c.turn.Self.ID {
		return
	}
	since := c.turn.Members.Get(e.Machine, c.turn.Now).Since
	if !c.turn.Members.SetAlive(e.Machine, e.Alive, c.turn.Now) {
		return
	}
	c.turn.Members.Get(e.Machine, c.turn.Now).Early = e.Early && !e.Alive

	if m, known := c.turn.Trust.Known.ByID(e.Machine); known && !m.Removed {
		isBack := c.contacts.note(m.Name, e.Alive, since, c.turn.Now)
		if isBack {
			engine.Returned(c.engine, m.Name)
		}
	}
	c.silence.Forget(e.Machine)
	c.engine.MemberChanged(c.turn.Trust.NameOf(e.Machine))
	c.voting.Touch()
}

func (c *Core) receiveConnection(e Connection) {
	c.turn.Members.Connect(e.Machine, e.Up, c.turn.Now)
	if !e.Up {
		c.replica.Gone(e.Machine)
		return
	}
	c.replica.Joined(e.Machine)
	engine.Connected(c.engine, e.Machine)
}

// Outside returns events for the state that is not on disk: which machines are alive and connected,
// the last probe results, and a shutdown. Their senders don't repeat them, so a core that replaces this one in
// the same process needs them.
func (c *Core) Outside() []Event {
	var events []Event
	c.turn.Members.All(func(id crdt.MachineID, m *turn.Member) {
		if m.Alive {
			events = append(events, Membership{Machine: id, Alive: true})
		}
		if m.Connected {
			events = append(events, Connection{Machine: id, Up: true})
		}
	})
	for _, p := range c.engine.Probes() {
		events = append(events, p)
	}
	if c.IsShuttingDown() {
		events = append(events, engine.ShuttingDown{})
	}
	return events
}

// port is the side of the core that the voters see. It implements [voters.Core].
type port struct {
	*turn.Turn
	*turn.Members
}

// SyncedOrAlone reports whether another member has confirmed the core's state, or all others are silent.
func SyncedOrAlone(c *Core) bool {
	for _, m := range c.Members() {
		if m.Alive && m.ID != c.turn.Self.ID {
			return c.Synced()
		}
	}
	return true
}
