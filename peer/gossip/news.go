package gossip

import (
	"context"
	"maps"
	"sync"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/syncs"
)

// news reports which peers are connected to a callback that may be slow. It drops a change
// that is reversed before the callback sees it, so the number of peers bounds its memory.
type news struct {
	wake chan struct{} // capacity 1: there is news

	mu   sync.Mutex
	now  map[crdt.MachineID]bool
	told map[crdt.MachineID]bool
}

func newNews() *news {
	return &news{wake: make(chan struct{}, 1), now: map[crdt.MachineID]bool{}, told: map[crdt.MachineID]bool{}}
}

func (n *news) set(id crdt.MachineID, connected bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.now[id] = connected
	syncs.Signal(n.wake)
}

// tell calls the callback for each change until ctx ends.
func (n *news) tell(ctx context.Context, callback func(crdt.MachineID, bool)) {
	for syncs.Await(ctx, n.wake) {
		for id, connected := range n.take() {
			if callback != nil {
				callback(id, connected)
			}
		}
	}
}

// take returns the states that differ from the last reported ones.
func (n *news) take() map[crdt.MachineID]bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	changed := n.now
	n.now = map[crdt.MachineID]bool{}
	maps.DeleteFunc(changed, func(id crdt.MachineID, connected bool) bool { return connected == n.told[id] })
	maps.Copy(n.told, changed)
	maps.DeleteFunc(n.told, func(_ crdt.MachineID, connected bool) bool { return !connected })
	return changed
}
