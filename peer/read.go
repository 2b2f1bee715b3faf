package peer

import (
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/voters"
)

// Self returns the machine that the core runs on.
func (c *Core) Self() turn.Machine { return c.turn.Self }

// MemberInfo is a machine as this peer sees it.
type MemberInfo struct {
	turn.Machine
	Alive, Connected, Voter bool
	Since                   time.Time
	Reserved                lifecycle.Reservation
	Pods                    int
	// Reached says that it is alive and can be called. In a large cluster that needs no open connection.
	Reached bool
	// Member says that it has the rank member, and not manager.
	Member bool
}

// Members returns the machines of the cluster, sorted by name.
func (c *Core) Members() []MemberInfo {
	list := make([]MemberInfo, 0, len(c.turn.Trust.List))
	for _, m := range c.turn.Trust.List {
		r := c.turn.Members.Get(m.ID, c.turn.Now)
		info := MemberInfo{
			Machine: m, Alive: c.turn.Members.Alive(m.ID), Connected: r.Connected || m.ID == c.turn.Self.ID, Since: r.Since,
			Voter: c.voting.Lists(m.ID), Reached: c.turn.Members.Reached(m.ID), Member: c.turn.Trust.Untrusted(m.ID)}
		info.Reserved, info.Pods = c.engine.Usage(m.Name)
		list = append(list, info)
	}
	return list
}

// View identifies the machine that gave an answer, and the machines that it could not reach.
type View struct {
	Machine string
	Silent  []Silent // by name
	// Voters is the number of voters that can decide, and Majority the number that a decision takes.
	Voters, Majority int
}

// Silent is a machine that has been unreachable since the given time.
type Silent struct {
	Machine string
	Since   time.Time
}

// View returns this machine's current view.
func (c *Core) View() View {
	v := View{Machine: c.turn.Self.Name}
	v.Voters, v.Majority = c.Quorum()
	for _, m := range c.turn.Trust.List {
		if !c.turn.Members.Alive(m.ID) {
			v.Silent = append(v.Silent, Silent{m.Name, c.turn.Members.Get(m.ID, c.turn.Now).Since})
		}
	}
	return v
}

// Quorum returns the number of connected voters that can vote, as far as this machine knows, and
// the number that a decision takes.
func (c *Core) Quorum() (able, need int) { return c.voting.Quorum() }

// Voters returns this peer's current voter set.
func (c *Core) Voters() identity.VoterSet { return c.voting.Set() }

// CriticalZone returns a zone without which the voters have no majority, and the number of its voters; see [voters.CriticalZone].
func CriticalZone(c *Core) (zone string, seats int) { return voters.CriticalZone(c.voting) }

// LostVoters returns the names of the silent machines that prevent a reset of the quorum until they are
// back or removed.
func (c *Core) LostVoters() []string {
	var names []string
	for _, id := range c.Trust().Replaced(c.Voters().ID()) {
		if c.turn.Trust.Lists(id) && !c.turn.Members.Alive(id) {
			names = append(names, c.NameOf(id))
		}
	}
	return names
}

// Seat returns this machine's seat, whether or not it is in the voter set.
func (c *Core) Seat() identity.Seat { return c.voting.Seat() }

// Trust returns the current state of the authorisation log.
func (c *Core) Trust() *identity.Snapshot { return c.turn.Trust.Known }

// AuthLog returns the authorisation log. Read it only between turns, and don't keep it.
func (c *Core) AuthLog() *identity.Log { return c.turn.Trust.Log }

// Votes returns how many of the voters recently found the machine silent.
func (c *Core) Votes(machine string) (silent, of int) {
	id, ok := c.turn.Trust.IDOf(machine)
	if !ok {
		return 0, len(c.voting.Set().Seats)
	}
	_, silent, of = c.silence.Silent(id)
	return silent, of
}

// Heard returns the time of the last message or fresh entry from a machine; zero for never.
func (c *Core) Heard(machine string) time.Time {
	if id, ok := c.turn.Trust.IDOf(machine); ok {
		return c.turn.Members.Get(id, c.turn.Now).Heard
	}
	return time.Time{}
}

// Figures returns counters for tests and diagnosis.
func (c *Core) Figures() map[string]int64 {
	figures := map[string]int64{
		"connected": int64(len(c.turn.Members.Connected())), "pending_writes": int64(len(c.writes.pending)), "voters": int64(len(c.voting.Set().Seats)),
	}
	c.replica.Count(figures)
	c.engine.Count(figures)
	return figures
}

// NameOf returns the name of a machine.
func (c *Core) NameOf(id crdt.MachineID) string { return c.turn.Trust.NameOf(id) }

// IDOf returns the ID of the machine with the given name.
func (c *Core) IDOf(name string) (crdt.MachineID, bool) { return c.turn.Trust.IDOf(name) }
