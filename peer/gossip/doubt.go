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
func SpreadDoubt(t *Transport, id crdt.MachineID) { spread(t, frameDoubt, id) }

// SpreadLoss tells the connected machines that a member has stopped answering probes. It may only be busy, so this is an early
// warning, which costs the member no handshakes. They receive it in [TransportConfig].OnLoss.
func SpreadLoss(t *Transport, id crdt.MachineID) { spread(t, frameLost, id) }

func spread(t *Transport, kind frameType, id crdt.MachineID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.peers {
		if p.conn != nil && p.id != id {
			_ = p.queue.push(frame{kind, id[:]}, true) // other neighbours tell a machine whose queue is full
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

// GiveUp makes a member silent before gossip does, although a connection with it may still be open. Try that connection afterwards,
// and tell [Membership.Connected] whether it works.
func GiveUp(m *Membership, id crdt.MachineID) { m.table.giveUp(id) }

func (t *table) giveUp(id crdt.MachineID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.members[id]
	if r == nil || !r.Alive {
		return
	}

	m := r.Member
	m.Alive, m.Since, m.Early = false, t.now(), true
	t.setLocked(r, m)
}

// hint passes on what a neighbour says about a member.
func (cfg *TransportConfig) hint(kind frameType, id crdt.MachineID) {
	switch {
	case kind == frameDoubt && cfg.OnDoubt != nil:
		cfg.OnDoubt(id)
	case kind == frameLost && cfg.OnLoss != nil:
		cfg.OnLoss(id)
	}
}
