package replica

import (
	"maps"
	"slices"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
)

// announcePause is the pause after a round of announcements, for each link that got one. So a peer sends at most 500 a
// second, however many links and entries there are.
const announcePause = 2 * time.Millisecond

// announcer gathers the announcements for lazy links. A single entry is announced at once. In a burst, one message
// for each link announces all entries since the last one, which delays only the repair of a loss.
type announcer struct {
	pending map[crdt.MachineID]crdt.Heads // never holds empty heads
	next    time.Time                     // of the earliest next round
}

func (a *announcer) add(to crdt.MachineID, actor crdt.ActorID, head crdt.Head) {
	if a.pending == nil {
		a.pending = map[crdt.MachineID]crdt.Heads{}
	}
	if a.pending[to] == nil {
		a.pending[to] = crdt.Heads{}
	}
	a.pending[to][actor] = head
}

// drop cancels the announcement of an entry that a machine has.
func (a *announcer) drop(to crdt.MachineID, actor crdt.ActorID, has crdt.Head) {
	heads := a.pending[to]
	if head, ok := heads[actor]; ok && head.Seq <= has.Seq {
		delete(heads, actor)
	}
	if len(heads) == 0 {
		delete(a.pending, to)
	}
}

// flush sends the pending announcements if it is time. They claim to hold the entries, so they leave only after the sync.
func (a *announcer) flush(t *turn.Turn) {
	if len(a.pending) == 0 || t.Now.Before(a.next) {
		return
	}
	for _, to := range slices.SortedFunc(maps.Keys(a.pending), crdt.MachineID.Compare) {
		t.Send(to, wire.Have{Heads: a.pending[to]})
	}
	a.next = t.Now.Add(time.Duration(len(a.pending)) * announcePause)
	clear(a.pending)
}

// nextWake returns when flush has something to do, or zero.
func (a *announcer) nextWake() time.Time {
	if len(a.pending) == 0 {
		return time.Time{}
	}
	return a.next
}
