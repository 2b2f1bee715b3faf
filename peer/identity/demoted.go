package identity

import "starling.dev/starling/crdt"

// DemotedAt returns the stamp of the [Demote] of a machine, and false if it has signed none, or never was a manager.
func DemotedAt(s *Snapshot, id crdt.MachineID) (stamp uint64, demoted bool) {
	d, demoted := s.judge.demotions[id]
	if !demoted || !admittedAsManager(s.judge, id, s.judge.limit) {
		return 0, false
	}
	return s.judge.nodes[d].rec.Stamp, true
}
