package sim

import (
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/wire"
)

// ack is an acknowledged change.
type ack struct {
	key     api.Key
	change  crdt.ID
	actor   crdt.ActorID
	seq     uint64
	holders []*machine // machines whose disks still hold it, as far as known
}

// acknowledged checks invariant 2 at the moment of the answer: the change is on the disks that the
// answer names.
func (c *checker) acknowledged(m *machine, a peer.Answer) {
	if m.gone {
		return // it does not know yet that it can't promise anything
	}
	holders := []*machine{m}
	for _, other := range c.w.machines {
		if a.HeldBy != "" && m.core.NameOf(other.id) == a.HeldBy && !c.ruined(other) && !other.gone && !c.w.ranks.stolen[other] {
			holders = append(holders, other)
			c.w.sometimes("a change is acknowledged by a second disk")
		}
	}
	for _, o := range a.Objects {
		if o.Change.IsZero() {
			continue
		}
		s, durable := c.changes[o.Change]
		if !durable {
			c.w.fail(2, "%s acknowledges the change %v of %s, which no disk holds", m.name, o.Change, o.Key)
			return
		}
		k := &ack{o.Key, o.Change, s.actor, s.seq, slices.Clone(holders)}
		c.acks = append(c.acks, k)
		c.held(k)
	}
}

// ruined reports whether a disk lost data recently. Its acknowledgement may then have been on its
// way to the answering peer, which waits for less than 10 seconds.
func (c *checker) ruined(m *machine) bool {
	at, damaged := c.damages[m]
	return damaged && c.w.now-at < 10*time.Second
}

// held checks that an acknowledged change is on the disks of all its holders.
func (c *checker) held(k *ack) {
	for _, m := range k.holders {
		if m.disk.Last(k.actor) < k.seq {
			c.w.fail(2, "the change %v of %s was acknowledged, and the disk of %s does not hold it", k.change, k.key, m.name)
		}
	}
}

// started checks the disk of a peer that has just started.
func (c *checker) started(m *machine) {
	maps.DeleteFunc(c.spent, func(s spender, _ spending) bool { return s.actor == m.witness.Actor }) // budgets start again
	for _, k := range c.acks {
		if slices.Contains(k.holders, m) {
			c.held(k)
		}
	}
}

// damaged records that a disk lost data by a fault that no program survives.
func (c *checker) damaged(m *machine) {
	c.damages[m] = c.w.now
	for _, k := range c.acks {
		if m.gone || m.disk.Last(k.actor) < k.seq {
			k.holders = slices.DeleteFunc(k.holders, func(h *machine) bool { return h == m })
		}
	}
}

// sent checks an outgoing message: the entries that a peer claims to have are on its disk.
func (c *checker) sent(m *machine, msg wire.Message) {
	robbedOfLease(c, m, msg)
	var heads crdt.Heads
	switch msg := msg.(type) {
	case wire.Ack:
		heads = msg.Heads
	case wire.Have:
		heads = msg.Heads
	case wire.Vector:
		heads = msg.Heads
	}
	for actor, h := range heads {
		if have, _ := m.disk.Hash(actor, h.Seq); have != h.Hash {
			c.w.fail(2, "%s tells of entry %d of actor %s, which is not on its disk", m.name, h.Seq, actor)
		}
	}
}
