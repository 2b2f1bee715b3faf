package gossip

import (
	"starling.dev/starling/crdt"
)

// Member returns one machine, if gossip has reported it since the start.
func (m *Membership) Member(id crdt.MachineID) (Member, bool) {
	m.table.mu.RLock()
	defer m.table.mu.RUnlock()
	if r := m.table.members[id]; r != nil {
		return r.Member, true
	}
	return Member{}, false
}

// Known returns the peer table, sorted by ID.
func (m *Membership) Known() []Known {
	m.table.mu.RLock()
	defer m.table.mu.RUnlock()
	return m.table.rowsLocked()
}

// BytesSent returns the size of all packets sent since the start.
func (m *Membership) BytesSent() uint64 { return m.traffic.out.Load() }
