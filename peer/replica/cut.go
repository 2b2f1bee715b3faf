package replica

import (
	"cmp"
	"maps"
	"slices"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
)

// CutOf returns the known heads of a machine's logs. Entries up to them stay valid after its
// removal. If the machine has more logs than a cut can list, CutOf returns the latest ones; what
// loops decided in the others is decided again.
func (r Reader) CutOf(id crdt.MachineID) crdt.Heads {
	cut := r.c.journal.logsOf(id)
	if len(cut) <= identity.MaxCut {
		return cut
	}
	boots := r.c.journal.boots(cut)
	logs := slices.SortedFunc(maps.Keys(cut), func(a, b crdt.ActorID) int {
		return cmp.Or(cmp.Compare(boots[b], boots[a]), a.Compare(b))
	})
	for _, actor := range logs[identity.MaxCut:] {
		delete(cut, actor)
	}
	return cut
}

// logsOf returns the heads of a machine's logs.
func (j *journal) logsOf(id crdt.MachineID) crdt.Heads {
	heads := j.log.Heads()
	maps.DeleteFunc(heads, func(actor crdt.ActorID, _ crdt.Head) bool { return j.machine(actor) != id })
	return heads
}

// boots numbers the logs of a machine from 1, in the order of their births.
func (j *journal) boots(logs crdt.Heads) map[crdt.ActorID]int {
	boots := make(map[crdt.ActorID]int, len(logs))
	for actor := range logs {
		var path []crdt.ActorID
		for at := actor; logs[at].Seq > 0 && boots[at] == 0; {
			boots[at] = 1 // ends a circle of logs that name each other
			path = append(path, at)
			birth, _ := j.log.Birth(at)
			at = birth.Before
		}
		for i := len(path) - 1; i >= 0; i-- {
			birth, _ := j.log.Birth(path[i])
			boots[path[i]] = boots[birth.Before] + 1
		}
	}
	return boots
}
