package sim

import (
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/quorum"
)

// voters checks the quorum: the voters of a set choose only one next set, and majorities of both
// sets overlap. A reset is exempt, since it is for a lost quorum.
func (c *checker) voters(m *machine) {
	set := m.core.Voters()
	id := set.ID()
	if c.chosen[set.Previous] == id {
		return
	}
	if _, reset := m.core.Trust().VoterSet(id); reset {
		if set.Epoch > 1 {
			c.w.sometimes("the quorum is reset")
		}
		return
	}
	if other, ok := c.chosen[set.Previous]; ok {
		c.w.fail(7, "%s has the voters %s in epoch %d, and others were chosen: %s", m.name, id, set.Epoch, other)
	}
	c.chosen[set.Previous] = id
	c.w.say("%s tells of %d voters in epoch %d", m.name, len(set.Seats), set.Epoch)
	c.w.sometimes("the voters change")
	if before, _ := m.core.Trust().VoterSet(set.Previous); !meet(before, set) {
		c.w.fail(7, "majorities of epochs %d and %d need not meet", before.Epoch, set.Epoch)
	}
}

func meet(a, b identity.VoterSet) bool {
	all := len(a.Seats)
	for _, s := range b.Seats {
		if !slices.Contains(a.Machines(), s.Machine) {
			all++
		}
	}
	return quorum.Majority(len(a.Seats))+quorum.Majority(len(b.Seats)) > all || len(a.Seats) == 1
}

// patience is how long a person waits for the voters to regain a quorum.
const patience = 90 * time.Second

// quorumLost returns which machine sees too few voters for a decision, or "". If that lasts, a
// person restores the quorum.
func (w *World) quorumLost() string {
	for _, m := range w.running() {
		able, need := m.core.Quorum()
		if able >= need {
			continue
		}
		if w.lostAt == 0 {
			w.lostAt = w.now
		}
		if w.now-w.lostAt > patience {
			w.lostAt = w.now
			w.restoreQuorum(m)
		}
		return fmt.Sprintf("%s knows %d voters that can decide, and it takes %d", m.name, able, need)
	}
	w.lostAt = 0
	return ""
}

// restoreQuorum does what the documentation says: a person repairs the missing voters if that is
// possible. Otherwise the person makes sure that they are off, and resets the quorum.
func (w *World) restoreQuorum(m *machine) {
	if len(w.broken) > 0 {
		w.sometimes("a person repairs the quorum")
		w.mendRest()
		return
	}
	for _, o := range w.machines {
		if o.lingers {
			w.switchOff(o)
		}
	}
	w.sometimes("a person resets the quorum")
	w.resetQuorum(w.ranks.manager(m))
}

// resetQuorum makes a machine state that it is the only voter.
func (w *World) resetQuorum(m *machine) {
	w.say("%s resets the quorum", m.name)
	w.manage(m, func(log *identity.Log, now time.Time) error {
		return log.ResetVoters(m.key, identity.ClockAt(now), m.core.Seat().Token)
	}, func() {})
}
