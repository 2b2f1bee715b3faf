package network

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/syncs"
)

const (
	// watchEvery is the length of a tick. A member is probed at most once in each.
	watchEvery = 250 * time.Millisecond
	// watchMissed is the number of ticks without a sign of life after which a member is lost.
	// With the timeout of the last probe that takes 2.5 s. Membership takes longer to be
	// sure, since more depends on its decision.
	watchMissed = 8
)

// pace is the number of ticks without a sign of life after which a member's probes begin. It does not change how soon
// a failure is noticed. A slower pace only takes a shorter pause for one: 1.25 s instead of 2 s.
type pace int

const (
	closely pace = 1
	loosely pace = 4
)

// watcher probes a few members, more often than membership does. The peer itself answers,
// so a machine whose peer has died does not. watcher counts ticks, not time, so that a
// pause of this machine doesn't make the others seem silent.
type watcher struct {
	ask     func(context.Context, crdt.MachineID) error
	heard   func(crdt.MachineID) uint64 // may be nil
	changed func()
	// onLost is called when a member is lost while most others answer. It may be nil, and must not block.
	onLost func(crdt.MachineID)
	added  chan struct{} // capacity 1: there may be members to watch

	mu      sync.Mutex // guards the fields below, and the values of members
	tick    int64
	members map[crdt.MachineID]*watched
	// suspects holds the members that another machine has lost, until they answer this one.
	suspects map[crdt.MachineID]bool
}

type watched struct {
	pace pace
	// alive is the latest tick after whose beginning the member gave a sign of life.
	alive int64
	// heard is the result of watcher.heard at the last tick.
	heard uint64
	lost  bool
	// told says that onLost was called for the present loss.
	told bool
}

// newWatcher returns a watcher without any members to watch. ask and heard are like [Config].Probe and
// [Config].Heard. changed is called when a member is lost or found; it must not block.
func newWatcher(ask func(context.Context, crdt.MachineID) error, heard func(crdt.MachineID) uint64, changed func()) *watcher {
	return &watcher{
		ask: ask, heard: heard, changed: changed, added: make(chan struct{}, 1),
		members: map[crdt.MachineID]*watched{}, suspects: map[crdt.MachineID]bool{},
	}
}

// Watch replaces the watched members.
func (w *watcher) Watch(paces map[crdt.MachineID]pace) {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.members, func(id crdt.MachineID, _ *watched) bool { return paces[id] == 0 })
	for id, pace := range paces {
		if w.members[id] == nil {
			w.members[id] = &watched{alive: w.tick, heard: w.count(id)}
			if w.suspects[id] { // it has been quiet for long enough, so one probe decides
				w.members[id].alive -= watchMissed
			}
			syncs.Signal(w.added)
		}
		w.members[id].pace = pace
	}
}

// Suspect notes that another machine can't reach a member. Unless the member is watched already, it is among
// [watcher.Suspects] until it answers.
func (w *watcher) Suspect(id crdt.MachineID) {
	w.mu.Lock()
	news := w.members[id] == nil && !w.suspects[id]
	if news {
		w.suspects[id] = true
	}
	w.mu.Unlock()

	if news {
		w.changed()
	}
}

// Suspects forgets the suspects that don't matter. It returns the others, and the lost members that matter. The caller should
// watch them, even if they are no neighbours any more.
func (w *watcher) Suspects(matter map[crdt.MachineID]bool) []crdt.MachineID {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.suspects, func(id crdt.MachineID, _ bool) bool { return !matter[id] })

	list := slices.Collect(maps.Keys(w.suspects))
	for id, m := range w.members {
		if m.lost && matter[id] && !w.suspects[id] {
			list = append(list, id)
		}
	}
	return list
}

func (w *watcher) count(id crdt.MachineID) uint64 {
	if w.heard == nil {
		return 0
	}
	return w.heard(id)
}

// Lost reports whether a watched member has stopped answering.
func (w *watcher) Lost(id crdt.MachineID) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	m := w.members[id]
	return m != nil && m.lost
}

// Run probes the watched members until ctx ends. It sleeps while there are none.
func (w *watcher) Run(ctx context.Context) error {
	var probes sync.WaitGroup
	defer probes.Wait()
	for syncs.Await(ctx, w.added) {
		for ticks := time.Tick(watchEvery); syncs.Await(ctx, ticks); {
			tick, due, idle := w.advance()
			if idle {
				break
			}
			for _, id := range due {
				probes.Go(func() {
					if err := w.ask(ctx, id); ctx.Err() == nil {
						w.note(id, tick, err == nil)
					}
				})
			}
		}
	}
	return nil
}

// advance begins the next tick, and returns the members to probe in it. idle means that no member is watched.
func (w *watcher) advance() (tick int64, due []crdt.MachineID, idle bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.tick++
	for id, m := range w.members {
		heard := w.count(id)
		if heard != m.heard && m.pace != closely && !m.lost { // only an answer shows that the path works both ways
			m.alive = w.tick - 1
		}
		m.heard = heard

		if w.tick-m.alive >= int64(m.pace) {
			due = append(due, id)
		}
	}
	return w.tick, due, len(w.members) == 0
}

// note records whether a member answered the probe of a tick.
func (w *watcher) note(id crdt.MachineID, tick int64, answered bool) {
	w.mu.Lock()
	m := w.members[id]
	if m == nil {
		w.mu.Unlock()
		return
	}
	cleared := answered && w.suspects[id]
	if answered {
		m.alive = max(m.alive, tick)
		delete(w.suspects, id)
	}
	lost := !answered && (m.lost || tick-m.alive >= watchMissed)
	news := lost != m.lost
	m.lost = lost
	tell := lost && !m.told && w.onLost != nil && w.overdueLocked() <= fewOverdue
	m.told = lost && (m.told || tell)
	w.mu.Unlock()

	if news || cleared {
		w.changed()
	}
	if tell {
		w.onLost(id)
	}
}

// fewOverdue is the most members that may be overdue when a loss is told. With more, this machine or the whole cluster is likely
// overloaded, and the other machines' probes would make that worse.
const fewOverdue = 3

// overdueLocked counts the members that have let two ticks pass since their probes began. Suspects are overdue from the start,
// so they don't count.
func (w *watcher) overdueLocked() (n int) {
	for id, m := range w.members {
		if !w.suspects[id] && w.tick-m.alive > int64(m.pace)+1 {
			n++
		}
	}
	return n
}
