package volumes

import (
	"context"
	"time"

	"starling.dev/starling/kinds/host"
)

// Unless the spec sets every, the log offers a round of copies every few seconds, and the home takes those that are worth their cost.

// The time from the start of a round to the next one is at least roundRest times its duration, and pauseRest times its pause.
const roundRest, pauseRest = 2, 30

// noteCost sets the rest after a round. A single large round, such as the first, delays nothing.
func (b *base) noteCost(before base, began time.Time, took, pause time.Duration) {
	b.rest = max(roundRest*took, pauseRest*pause)
	b.restsUntil = began.Add(min(b.rest, before.rest))
}

// maySkip reports whether a machine's copy can do without this round.
func (s *Store) maySkip(ctx context.Context, v host.Volume, send host.Send) bool {
	n := s.name(v.Key)
	last := n.lastCopy(v, send.To)
	if !last.complete || time.Since(last.at) >= send.Within {
		return false
	}
	_, d, err := s.homeOf(ctx, v.Key)
	if live := s.Known(ctx, v.Key).Live; err != nil || live == nil || live.Fields.Has("spec.every") {
		return false
	}

	stored, _ := n.bases.Load(send.To)
	b, _ := stored.(base)
	h := s.held(v, d)
	if b.id == 0 || h.lacksRoomForHistory() != nil || time.Now().Before(b.restsUntil) { // without a history, a round is expensive
		return true
	}

	began := time.Now()
	if !h.equals(ctx, b) {
		return false
	}
	b.restsUntil = began.Add(quietRest * time.Since(began))
	n.bases.Store(send.To, b)
	return true
}

// equals reports whether a home is known not to have changed since a snapshot.
func (h held) equals(ctx context.Context, b base) bool {
	changed, err := h.n.history(h.disk()).HasChanged(ctx, h.disk().data(), b.id)
	return b.disk == h.disk() && err == nil && !changed
}
