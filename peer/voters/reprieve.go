package voters

import "time"

// After an outage that took the majority, machines reconnect one by one. The first ones would at once find the others silent for
// longer than any grace, and move their pods. So the voters are asked about nobody for a while: the reprieve.

// longestReprieve covers the longest pause between two dials, and the search for a carrier.
const longestReprieve = 30 * time.Second

// reprieve follows whether a majority of the voters is alive, as seen from here.
type reprieve struct {
	lost  time.Time // when the majority was lost; zero while there is one
	epoch uint64    // of the voters at that time
	// The last reprieve lasts from began to until. That is as long as the outage, up to longestReprieve.
	began, until time.Time
}

// update must be called when the liveness of a machine has changed.
func (r *reprieve) update(v *Voting) {
	alive, now := 0, v.clock.Now
	for _, seat := range v.set.Seats {
		if v.core.Alive(seat.Machine) {
			alive++
		}
	}
	if r.epoch != v.set.Epoch { // a person has reset the quorum, or the other voters have gone on
		r.lost, r.epoch = time.Time{}, v.set.Epoch
	}

	majority := alive > len(v.set.Seats)/2
	switch {
	case !majority && r.lost.IsZero():
		r.lost = now
	case majority && !r.lost.IsZero():
		r.began, r.until = now, now.Add(min(now.Sub(r.lost), longestReprieve))
		r.lost = time.Time{}
	}
}

// Reprieve returns the time before which the voters are not asked, since their majority has just returned. It is zero if there is none.
func (s *Silence) Reprieve() time.Time {
	r, now := s.reprieve, s.voting.clock.Now
	if now.Before(r.began) || !now.Before(r.until) { // the former if the clock was set back
		return time.Time{}
	}
	return r.until
}
