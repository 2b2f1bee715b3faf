package voters

import (
	"time"

	"starling.dev/starling/crdt"
)

// After an outage that took the majority, machines reconnect one by one. The first ones would at once find the others silent for
// longer than any grace, and move their pods. So for a while, the reprieve, a machine neither asks nor finds anybody silent.

const (
	// longestReprieve covers the longest pause between two dials, and the search for a carrier.
	longestReprieve = 30 * time.Second
	// An outage shorter than briefOutage only pauses a running reprieve. If all voters were back, it may renew it, once.
	// Otherwise a voter that keeps crashing would keep the pods of a dead one from moving.
	briefOutage = time.Minute
)

// reprieve follows whether a majority of the voters is alive, as seen from here.
type reprieve struct {
	lost  time.Time // when the majority was lost; zero while there is one
	epoch uint64    // of the voters at that time
	until time.Time // the end of the last reprieve, which lasts as long as its outage, up to longestReprieve
	whole bool      // all voters have been alive at once since it began
	// renewed means that a brief outage has extended it by more than a pause.
	renewed bool
}

// update records how many of the voters are alive now.
func (r *reprieve) update(alive, voters int, epoch uint64, now time.Time) {
	if r.epoch != epoch { // a person has reset the quorum, or the other voters have gone on
		r.lost, r.epoch = time.Time{}, epoch
	}

	majority := alive > voters/2
	switch {
	case !majority && r.lost.IsZero():
		r.lost = now
	case majority && !r.lost.IsZero():
		r.endOutage(now)
	}
	r.whole = r.whole || alive == voters
}

// endOutage begins a reprieve, or continues the one that the outage has interrupted.
func (r *reprieve) endOutage(now time.Time) {
	outage := now.Sub(r.lost)
	fresh, resumed := now.Add(min(outage, longestReprieve)), r.until.Add(outage)
	switch {
	case !r.until.After(r.lost) || outage >= briefOutage:
		r.until, r.renewed = fresh, false
	case r.whole && !r.renewed && fresh.After(resumed):
		r.until, r.renewed = fresh, true
	default:
		r.until = resumed
	}
	r.lost, r.whole = time.Time{}, false
}

// end returns the end of the running reprieve, or zero.
func (r *reprieve) end(now time.Time) time.Time {
	if !r.lost.IsZero() || !now.Before(r.until) {
		return time.Time{}
	}
	return r.until
}

// CountVoters looks whether a majority of the voters is alive. Call it once they are loaded; [Silence.Forget] calls it from then on.
func (s *Silence) CountVoters() {
	v, alive := s.voting, 0
	for _, seat := range v.set.Seats {
		if v.core.Alive(seat.Machine) {
			alive++
		}
	}
	s.reprieve.update(alive, len(v.set.Seats), v.set.Epoch, v.clock.Now)
}

// Reprieve returns the time before which the voters are not asked, since their majority has just returned. It is zero if there is none.
func (s *Silence) Reprieve() time.Time { return s.reprieve.end(s.voting.clock.Now) }

// premature reports whether a question or a vote of a machine comes too early to find another silent: in a reprieve, or
// just before one. A returning machine's first message can arrive before the news that it is alive.
func (s *Silence) premature(from crdt.MachineID) bool {
	returning := !s.reprieve.lost.IsZero() && !s.voting.core.Alive(from)
	return returning || !s.Reprieve().IsZero()
}
