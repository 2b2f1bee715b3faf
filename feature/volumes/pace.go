package volumes

import (
	"cmp"
	"context"
	"iter"
	"sync"
	"time"

	"starling.dev/starling/api"
)

// The budget of a history in time. A volume that exceeds it gets fewer snapshots.
const (
	// The time between two snapshots is at least busyRest times the work for one, or quietRest times a look that finds no change.
	busyRest, quietRest = 25, 100
	// Above briefPause, it is longPauseRest times the pause: ten minutes for each second.
	briefPause, longPauseRest = time.Second, 600
)

// pace says when a volume gets its next timed snapshot. The zero value is due.
type pace struct {
	mu       sync.Mutex
	isTaking bool
	next     time.Time
	// last is the cost of the last snapshot. A single slow one, such as the first, delays nothing.
	last Pace
	// lastPause is that of the last snapshot that had one.
	lastPause time.Duration
	now       Pace
}

// Pace describes how a volume's history keeps up. The zero value says that it gets a snapshot each minute.
type Pace struct {
	// Rest is the time between two snapshots, if that is longer. Work and Pause are the cost of one.
	Rest, Work, Pause time.Duration
	// Failure is that of the last two attempts, if both have failed.
	Failure error
}

// isDue reports whether the volume gets a snapshot now. If so, the caller must call note.
func (p *pace) isDue() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isTaking || time.Until(p.next) > timedEvery/2 {
		return false
	}
	p.isTaking = true
	return true
}

func (p *pace) note(t *take) {
	cost := Pace{Work: t.work, Pause: t.pause, Failure: t.err, Rest: busyRest * t.work}
	if t.pause == 0 && t.err == nil {
		cost.Rest = quietRest * t.work
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.now = cost
	p.now.Rest = min(cost.Rest, p.last.Rest)
	if usual := min(t.pause, p.lastPause, maxPause); usual > briefPause {
		p.now.Rest = max(p.now.Rest, longPauseRest*usual)
	}
	p.lastPause = cmp.Or(t.pause, p.lastPause)
	if p.now.Rest < timedEvery*3/2 {
		p.now.Rest = 0
	}
	if p.last.Failure == nil {
		p.now.Failure = nil
	}
	p.last, p.next, p.isTaking = cost, time.Now().Add(p.now.Rest), false
}

func (p *pace) get() Pace {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.now
}

// HistoryState says why a volume's history has fewer snapshots than it should.
type HistoryState struct {
	Pace
	// IsPlain says that its files can't share blocks. Obstacle says why those of a new volume could not either.
	IsPlain  bool
	Obstacle error
}

// HistoryStates returns the volumes whose home is this machine, and that should have a history.
func HistoryStates(ctx context.Context, s *Store) iter.Seq2[api.Key, HistoryState] {
	return func(yield func(api.Key, HistoryState) bool) {
		for _, key := range s.keys() {
			known, n := s.Known(ctx, key), s.name(key)
			if !known.wantsHistory() {
				continue
			}
			r, _ := n.read() // the volume's status has the error
			d, err := r.Held(known.Live.Version())
			if err != nil {
				continue
			}

			state := HistoryState{Pace: n.pace.get()}
			if !s.held(known.Live.Volume, d).canHaveHistory(known) {
				state.IsPlain, state.Obstacle = true, poolIn(s.Dir).obstacle()
			}
			if !yield(key, state) {
				return
			}
		}
	}
}
