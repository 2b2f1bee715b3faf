package gossip

import (
	"starling.dev/starling/crdt"
)

// In a large cluster, most machines have no connection with a given member. If only its streams fail, gossip goes on reporting it
// as alive, and these machines have no reason to verify it. So a machine that can't reach a member tells its neighbours. They
// verify it themselves, and tell theirs if they fail too.

// doubtsFrom is the number of failed attempts in a row at which the neighbours are told. They are told again after
// every patience further ones, for the sake of machines that have started since.
const doubtsFrom = 2

// SpreadDoubt tells the connected machines that a member can't be reached. Use it for [MembershipConfig].OnUnreachable.
func SpreadDoubt(t *Transport, id crdt.MachineID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.peers {
		if p.conn != nil && p.id != id {
			_ = p.queue.push(frame{frameDoubt, id[:]}, true) // other neighbours tell a machine whose queue is full
		}
	}
}

// Doubt requests the verification of a member that counts as alive. It ignores a silent one, or doubts could go round for ever.
// Use it for [TransportConfig].OnDoubt.
func (m *Membership) Doubt(id crdt.MachineID) {
	t := m.table
	t.mu.Lock()
	defer t.mu.Unlock()
	if r := t.members[id]; r != nil && r.Alive {
		t.doubtLocked(r)
	}
}
