package sim

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/voters"
	"starling.dev/starling/peer/wire"
	"starling.dev/starling/sim/random"
)

// A machine of the old release takes part in leases as 0.3.0 does. It runs the present core, whose messages, commits and leases are
// altered: it tells and hears no times in promises, its leases have the full length and no tenure, its guards kill, and its gossip
// never gives up early. Unlike 0.3.0, it does not read a lease before it wants it.

// changeRelease upgrades or downgrades a machine. Its guards stay.
func (w *World) changeRelease() {
	m := random.Pick(w.random.leases, w.members())
	m.stop(func() {
		m.isOld = !m.isOld
		what := map[bool]string{true: "a machine returns to the old release", false: "a machine leaves the old release"}[m.isOld]
		w.say("%s: %s", m.name, what)
		w.sometimes(what)
		w.after(w.random.leases.About(time.Second), m.restartIfDown)
	})
}

// stop ends a peer as planned, after it has lengthened its leases. It then calls a function, unless the peer has died meanwhile.
func (m *machine) stop(stopped func()) {
	const patience, poll = 2 * time.Second, 10 * time.Millisecond
	if m.core == nil {
		return
	}

	m.post(engine.Restarting{})
	end := m.w.now + patience
	var await func()
	await = func() {
		if m.w.now < end && (m.turning || m.core.HasShortLeases()) {
			m.later(poll, await)
			return
		}
		m.kill()
		stopped()
	}
	await()
}

// asOld returns a message as a machine of the old release sends or understands it.
func (m *machine) asOld(msg wire.Message) wire.Message {
	switch msg := msg.(type) {
	case wire.Propose:
		if isLease(msg.Key) {
			msg.Request.Value = m.withoutTenure(msg.Request.Value)
		}
		return msg
	case wire.Answered:
		if isLease(msg.Key) {
			msg.Vote, msg.Reply.Value = nil, m.withoutTenure(msg.Reply.Value)
		}
		return msg
	}
	return msg
}

// commitAsOld returns a commit as a machine of the old release makes it.
func (m *machine) commitAsOld(c crdt.Commit) crdt.Commit {
	c.Local = slices.Clone(c.Local)
	for i, write := range c.Local {
		if key, ok := strings.CutPrefix(write.Key, "register/"); ok && isLease(key) && write.Value != nil {
			a := (&wire.Reader{Rest: write.Value}).Acceptor()
			a.Value = m.withoutTenure(a.Value)
			c.Local[i].Value = wire.AppendAcceptor(nil, a)
		}
	}
	return c
}

// withoutTenure removes the tenure from the value of a lease's register, if this machine holds it.
func (m *machine) withoutTenure(value []byte) []byte {
	g := readGrant(value)
	if g.holder != m.id {
		return value
	}
	return bytes.Clone(value[:len(value)-len(g.tenure)])
}

func isLease(key string) bool { return strings.HasPrefix(key, voters.LeaseKey("")) }

// grant is the value of a lease's register.
type grant struct {
	holder                 crdt.MachineID
	fence, renewal, bootID uint64
	length                 time.Duration
	tenure                 []byte // encoded
}

// readGrant returns the zero grant for a value that is none.
func readGrant(value []byte) grant {
	r := &wire.Reader{Rest: value}
	g := grant{holder: r.Machine(), fence: r.Uvarint(), renewal: r.Uvarint(), length: time.Duration(r.Uvarint())}
	if len(r.Rest) > 0 {
		g.bootID = r.Uvarint()
	}
	if r.Err != nil {
		return grant{}
	}
	g.tenure = r.Rest
	return g
}
