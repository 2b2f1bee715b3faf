package follower

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/wake"
)

const (
	watchEvery = 250 * time.Millisecond
	// watchMissed is the number of unanswered probes in a row after which a member is lost.
	// With the timeout of the last probe that takes 2.5 s. Membership takes longer to be
	// sure, since more depends on its decision.
	watchMissed = 8
)

// watcher probes a few members, more often than membership does. The peer itself answers,
// so a machine whose peer has died does not. watcher counts probes, not time, so that a
// pause of this machine doesn't make the others seem silent.
type watcher struct {
	ask     func(context.Context, crdt.MachineID) error
	changed func()

	mu     sync.Mutex              // guards the fields below
	missed map[crdt.MachineID]int  // unanswered probes in a row of each watched member
	lost   map[crdt.MachineID]bool // members with too many unanswered probes
}

// newWatcher returns a watcher without any members to watch. ask probes a member and fails
// if it doesn't answer in time, like [Config].Probe. changed is called when a member is
// lost or found; it must not block.
func newWatcher(ask func(context.Context, crdt.MachineID) error, changed func()) *watcher {
	return &watcher{ask: ask, changed: changed, missed: map[crdt.MachineID]int{}, lost: map[crdt.MachineID]bool{}}
}

// Watch replaces the list of watched members.
func (w *watcher) Watch(list []crdt.MachineID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	keep := make(map[crdt.MachineID]bool, len(list))
	for _, id := range list {
		keep[id] = true
		w.missed[id] += 0 // adds new members with a count of 0
	}
	for id := range w.missed {
		if !keep[id] {
			delete(w.missed, id)
			delete(w.lost, id)
		}
	}
}

// Lost reports whether a watched member has stopped answering.
func (w *watcher) Lost(id crdt.MachineID) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lost[id]
}

// Run probes the watched members until ctx ends.
func (w *watcher) Run(ctx context.Context) error {
	var probes sync.WaitGroup
	defer probes.Wait()
	for ticks := time.Tick(watchEvery); wake.On(ctx, ticks); {
		for _, id := range w.watched() {
			probes.Go(func() {
				if err := w.ask(ctx, id); ctx.Err() == nil {
					w.note(id, err == nil)
				}
			})
		}
	}
	return nil
}

func (w *watcher) watched() []crdt.MachineID {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Collect(maps.Keys(w.missed))
}

// note records whether a member answered a probe.
func (w *watcher) note(id crdt.MachineID, answered bool) {
	w.mu.Lock()
	missed, watched := w.missed[id]
	if missed++; answered {
		missed = 0
	}
	lost := missed >= watchMissed
	news := watched && lost != w.lost[id]
	if watched {
		w.missed[id], w.lost[id] = missed, lost
	}
	w.mu.Unlock()
	if news {
		w.changed()
	}
}
