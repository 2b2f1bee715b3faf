package history

import (
	"slices"
	"time"
)

// tiers say how finely the past is kept: up to an age, the state at each multiple of a step. A step of 0 means every state.
var tiers = []struct{ age, step time.Duration }{
	{time.Hour, 0},
	{24 * time.Hour, time.Hour},
	{1<<63 - 1, 24 * time.Hour},
}

// keptTags is the number of snapshots that stay because they precede a change.
const keptTags = 10

// Surplus returns the snapshots of a list that a history of some length does without, oldest first.
func Surplus(list []Snapshot, now time.Time, length time.Duration) (surplus []Snapshot) {
	var next time.Time // when the snapshot after this one was taken
	var tagged int
	for _, s := range slices.Backward(list) {
		if s.Hidden {
			surplus = append(surplus, s)
			continue
		}
		if len(s.Tags) > 0 {
			tagged++
		}

		precedesChange := len(s.Tags) > 0 && tagged <= keptTags && now.Sub(s.Until) < length
		if !precedesChange && !isNeeded(s, next, now, length) {
			surplus = append(surplus, s)
		}
		next = s.Time
	}
	slices.Reverse(surplus)
	return surplus
}

// isNeeded reports whether a snapshot is the last one before a moment that a tier keeps. next is zero for the newest.
func isNeeded(s Snapshot, next, now time.Time, length time.Duration) bool {
	if next.IsZero() {
		return now.Sub(s.Until) < length
	}
	for _, tier := range tiers {
		moment := next.Truncate(tier.step)
		if (tier.step == 0 || moment.After(s.Time)) && now.Sub(moment) < min(tier.age, length) {
			return true
		}
	}
	return false
}
