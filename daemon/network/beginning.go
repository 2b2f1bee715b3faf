package network

import (
	"time"

	"starling.dev/starling/crdt"
)

// settleTime is how long a peer waits after its start to hear from the other machines. Then those that it
// hasn't heard are silent.
const settleTime = 4 * time.Second

// returnTime is how long a machine that answers again stays in doubt. A peer that has just started may wait 5 s for the
// others' state before it reports which of its pods have ended.
const returnTime = 6 * time.Second

// beginning decides which machines are silent right after a start, when this peer hasn't heard from all of them
// yet. Otherwise it would forward connections to its own pods only, and answer for addresses of other machines.
// It also remembers which machines were lost a moment ago.
type beginning struct {
	at    time.Time
	heard map[crdt.MachineID]bool      // machines that were alive at any time since at
	lost  map[crdt.MachineID]time.Time // when a lost machine returned; zero while it is lost
	waits bool                         // some machine is neither alive nor silent yet, or is doubtful
}

// doubts records whether a member is lost now, and reports whether it is, or was until a moment ago.
func (b *beginning) doubts(id crdt.MachineID, lost bool) bool {
	if lost {
		b.lost[id] = time.Time{}
		return true
	}
	if returned, known := b.lost[id]; known && returned.IsZero() {
		b.lost[id] = time.Now()
	}
	if time.Since(b.lost[id]) > returnTime {
		delete(b.lost, id)
		return false
	}
	b.waits = true
	return true
}

func newBeginning() beginning {
	return beginning{at: time.Now(), heard: map[crdt.MachineID]bool{}, lost: map[crdt.MachineID]time.Time{}}
}

// over reports whether the settle time has passed.
func (b *beginning) over() bool { return time.Since(b.at) > settleTime }

// silent records whether gossip finds a member alive, and reports whether to treat the member as silent.
func (b *beginning) silent(id crdt.MachineID, alive bool) bool {
	if alive {
		b.heard[id] = true
		return false
	}
	if b.heard[id] || b.over() {
		return true
	}
	b.waits = true
	return false
}
