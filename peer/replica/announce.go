package replica

import (
	"maps"
	"slices"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
)

const (
	// The pauses after a round of announcements, for each link that got one. So a peer sends a bounded number a second, however many
	// links and entries there are.
	promptPause   = 2 * time.Millisecond
	deferredPause = 50 * time.Millisecond
	// promptReach is the number of links on each side, in the ring of IDs, that get prompt announcements.
	promptReach = 3

	// While entries arrive in time, narrowReach replaces promptReach; gossip keeps at least these links. After a round to n other
	// links, these get none for n times narrowPause.
	narrowReach = 2
	narrowPause = 250 * time.Millisecond
	// backwardDelay is how long a predecessor then has to announce an entry itself.
	backwardDelay = 15 * time.Millisecond
)

// announcer gathers the announcements for lazy links. A single entry is announced at once. In a burst, one message
// for each link announces all entries since the last one, which delays only the repair of a loss.
//
// A repair needs only one announcement, and in a large cluster they are most of the messages. So only a peer's neighbours on the
// ring of IDs get frequent rounds. Each peer is connected to its own neighbours, and so hears promptly from some.
//
// While entries arrive in time, only the successors hear at once. A predecessor hears of an entry if it does not announce that itself,
// and the other links hear only of the first entry of a burst. Late entries show that links lose messages or differ in speed.
// Then all announcements are worth their cost, since they find better paths.
type announcer struct {
	prompt, deferred, backward announcements
	backwardDue                time.Time // of the oldest in backward
}

// add announces a bundle of an author's log over the i-th link. wide means that entries are late.
func (a *announcer) add(t *turn.Turn, i int, author crdt.MachineID, b bundle, wide bool) {
	links := t.Members.Connected()
	successor, _ := slices.BinarySearchFunc(links, t.Self.ID, crdt.MachineID.Compare)
	ahead := (i - successor + len(links)) % len(links)
	behind := len(links) - 1 - ahead

	switch to := links[i]; {
	case to == author: // which takes an announcement as an acknowledgement
		a.prompt.add(to, b.actor, b.head)
	case ahead < narrowReach || (wide && min(ahead, behind) < promptReach):
		a.prompt.add(to, b.actor, b.head)
	case wide:
		a.deferred.add(to, b.actor, b.head)
	case slices.Contains(b.announcedBy, to):
	case behind < narrowReach:
		if len(a.backward.pending) == 0 {
			a.backwardDue = t.Now.Add(backwardDelay)
		}
		a.backward.add(to, b.actor, b.head)
	case !t.Now.Before(a.deferred.next(narrowPause)):
		a.deferred.add(to, b.actor, b.head)
	}
}

// drop cancels the announcement of an entry that a machine has.
func (a *announcer) drop(to crdt.MachineID, actor crdt.ActorID, has crdt.Head) {
	a.prompt.drop(to, actor, has)
	a.deferred.drop(to, actor, has)
	a.backward.drop(to, actor, has)
}

// forget cancels all announcements to a machine.
func (a *announcer) forget(to crdt.MachineID) {
	delete(a.prompt.pending, to)
	delete(a.deferred.pending, to)
	delete(a.backward.pending, to)
}

// flush sends the announcements that are due. They claim to hold the entries, so they leave only after the sync.
func (a *announcer) flush(t *turn.Turn) {
	a.prompt.flush(t, promptPause)
	a.deferred.flush(t, deferredPause)
	if !t.Now.Before(a.backwardDue) {
		a.backward.flush(t, 0)
	}
}

// nextWake returns when flush has something to do, or zero.
func (a *announcer) nextWake() time.Time {
	next := turn.Earliest(a.prompt.nextWake(promptPause), a.deferred.nextWake(deferredPause))
	if len(a.backward.pending) > 0 {
		return turn.Earliest(next, a.backwardDue)
	}
	return next
}

// announcements wait for the same round.
type announcements struct {
	pending map[crdt.MachineID]crdt.Heads // never holds empty heads
	// The last round went to so many links, at this time.
	links int
	sent  time.Time
}

// next returns the time of the earliest next round.
func (a *announcements) next(pause time.Duration) time.Time {
	return a.sent.Add(time.Duration(a.links) * pause)
}

func (a *announcements) add(to crdt.MachineID, actor crdt.ActorID, head crdt.Head) {
	if a.pending == nil {
		a.pending = map[crdt.MachineID]crdt.Heads{}
	}
	if a.pending[to] == nil {
		a.pending[to] = crdt.Heads{}
	}
	a.pending[to][actor] = head
}

func (a *announcements) drop(to crdt.MachineID, actor crdt.ActorID, has crdt.Head) {
	heads := a.pending[to]
	if head, ok := heads[actor]; ok && head.Seq <= has.Seq {
		delete(heads, actor)
	}
	if len(heads) == 0 {
		delete(a.pending, to)
	}
}

func (a *announcements) flush(t *turn.Turn, pause time.Duration) {
	if len(a.pending) == 0 || t.Now.Before(a.next(pause)) {
		return
	}
	for _, to := range slices.SortedFunc(maps.Keys(a.pending), crdt.MachineID.Compare) {
		t.Send(to, wire.Have{Heads: a.pending[to]})
	}
	a.links, a.sent = len(a.pending), t.Now
	clear(a.pending)
}

func (a *announcements) nextWake(pause time.Duration) time.Time {
	if len(a.pending) == 0 {
		return time.Time{}
	}
	return a.next(pause)
}
