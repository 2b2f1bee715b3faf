package oci

import (
	"context"
	"sync"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/host"
)

// maxUntold limits the exits that wait for a watcher. Beyond it the oldest are dropped.
// Their containers still have the exit on their labels.
const maxUntold = 4096

// exitBoard holds exits until the watcher takes them. It remembers known exits, so that it
// reports an exit only once even if that is found twice.
type exitBoard struct {
	// posted has capacity 1. A token means that exits are waiting.
	posted chan struct{}

	mu    sync.Mutex
	known map[string]bool // by container ID, as long as the container exists
	queue []host.Exit
}

func newExitBoard() exitBoard {
	return exitBoard{posted: make(chan struct{}, 1), known: map[string]bool{}}
}

// post adds a container's exit, unless it is known already.
func (b *exitBoard) post(containerID string, exit host.Exit) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.known[containerID] {
		return
	}
	b.known[containerID] = true
	if len(b.queue) == maxUntold {
		b.queue = b.queue[1:]
	}
	b.queue = append(b.queue, exit)
	syncs.Signal(b.posted)
}

// forget drops a container that no longer exists.
func (b *exitBoard) forget(containerID string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.known, containerID)
}

// take removes and returns all waiting exits.
func (b *exitBoard) take() []host.Exit {
	b.mu.Lock()
	defer b.mu.Unlock()
	taken := b.queue
	b.queue = nil
	return taken
}

// drain reports the exits in the order in which they were posted, until ctx ends.
func (b *exitBoard) drain(ctx context.Context, tell func(host.Exit)) {
	for {
		for _, exit := range b.take() {
			tell(exit)
		}
		if !syncs.Await(ctx, b.posted) {
			return
		}
	}
}
