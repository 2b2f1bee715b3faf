package identity

import "starling.dev/starling/crdt"

// DemotedAt returns the stamp of the [Demote] of a machine, and false if it has signed none.
func DemotedAt(s *Snapshot, id crdt.MachineID) (stamp uint64, demoted bool) {
	d, demoted := s.judge.demotions[id]
	if !demoted {
		return 0, false
	}
	return s.judge.nodes[d].rec.Stamp, true
}
