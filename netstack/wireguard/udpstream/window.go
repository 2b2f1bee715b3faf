package udpstream

import (
	"sync"
	"time"

	"starling.dev/starling/internal/syncs"
)

const (
	// deadAfter is how long the other end may leave all datagrams unacknowledged.
	deadAfter = 5 * time.Second
	// maxDelay is how long datagrams may wait in a queue: in ours, and again in those on the way.
	maxDelay = 100 * time.Millisecond
	// grain is the precision with which the age of datagrams is kept.
	grain = 5 * time.Millisecond
)

// window tracks the datagrams that were sent and not yet acknowledged.
type window struct {
	setDeadline func(time.Time) error // of the connection's reader; it fails only if the connection is closed
	moved       chan struct{}         // signals an acknowledgement

	mu          sync.Mutex
	sent, acked uint64        // numbers of datagrams; acked <= sent
	flights     []flight      // oldest first; at most one for each grain of the time until the window is full
	roundTrip   time.Duration // the shortest so far; deadAfter until the first acknowledgement
}

// flight is the datagrams that were sent at about one time.
type flight struct {
	at   time.Time
	upTo uint64 // the number of the last one
}

func newWindow(setDeadline func(time.Time) error) *window {
	return &window{setDeadline: setDeadline, moved: make(chan struct{}, 1), roundTrip: deadAfter}
}

// send records datagrams that are about to be sent.
func (w *window) send(count int, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.acked == w.sent {
		_ = w.setDeadline(now.Add(deadAfter))
	}
	w.sent += uint64(count)

	if last := len(w.flights) - 1; last >= 0 && now.Sub(w.flights[last].at) < grain {
		w.flights[last].upTo = w.sent
		return
	}
	w.flights = append(w.flights, flight{now, w.sent})
}

// acknowledge records that the other end has received count datagrams in all. It ignores a count that is old or impossible.
func (w *window) acknowledge(count uint64, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if count <= w.acked || count > w.sent {
		return
	}
	w.acked = count
	for len(w.flights) > 0 && w.flights[0].upTo <= count {
		w.roundTrip = min(w.roundTrip, now.Sub(w.flights[0].at))
		w.flights = w.flights[1:]
	}

	var deadline time.Time
	if w.acked < w.sent {
		deadline = now.Add(deadAfter)
	}
	_ = w.setDeadline(deadline)
	syncs.Signal(w.moved)
}

// isFull reports whether datagrams wait so long on the way that no more should follow them.
func (w *window) isFull(now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.flights) > 0 && now.Sub(w.flights[0].at) > w.roundTrip+maxDelay
}
