package past

import "time"

// align returns a moment at which the timed snapshots of some volumes show one instant. Those of a project on one machine are taken
// together, but thinning may leave a later one of one volume than of another. So it goes back to the earliest of their instants.
// If they don't all have that, it returns the moment that it was given.
func align(lists [][]State, at Moment) Moment {
	earliest := earliestInstant(lists, at)
	common := Moment{earliest, earliest}
	if len(lists) < 2 || earliest.IsZero() || !earliestInstant(lists, common).Equal(earliest) {
		return at
	}
	return common
}

// earliestInstant returns that of the states for a moment, or zero unless all are timed snapshots.
func earliestInstant(lists [][]State, at Moment) time.Time {
	earliest := at.Last
	for _, list := range lists {
		s, found := Choose(list, at, true)
		if !found || s.Kind != Timed {
			return time.Time{}
		}
		if instant := s.Instant(at); instant.Before(earliest) {
			earliest = instant
		}
	}
	return earliest
}
