package voters

import (
	"bytes"
	"time"

	"starling.dev/starling/peer/turn"
	"starling.dev/starling/quorum"
)

// sighting is a value of a lease's register, with the time after the round that first read it.
type sighting struct {
	other []byte
	read  time.Duration
}

func (s *sighting) note(value []byte, now time.Duration) {
	if !bytes.Equal(value, s.other) {
		s.other, s.read = bytes.Clone(value), now
	}
}

// watch follows the lease of a silent machine.
type watch struct {
	sighting
	next time.Time // of the next read; zero once the lease has ended
}

// Watch begins to read a lease that this machine may soon want, without taking it. The wait for its end then runs during the grace of
// its object, and not after that.
func (l *Leases) Watch(id string) {
	if l.watches[id] == nil && l.all[id] == nil {
		l.watches[id] = &watch{next: l.voting.clock.Now}
	}
}

// Unwatch ends a [Leases.Watch], if there is one.
func (l *Leases) Unwatch(id string) { delete(l.watches, id) }

// readWatched begins the reads that are due.
func (l *Leases) readWatched() {
	v := l.voting
	for _, id := range turn.SortedKeys(l.watches) {
		w := l.watches[id]
		if w.next.IsZero() || v.clock.Now.Before(w.next) {
			continue
		}

		w.next = v.clock.Now.Add(LeaseLength/3 + time.Duration(v.random.Uint64()%uint64(time.Second))) // several machines may read
		if v.set.Epoch == 0 || v.clock.Boot == 0 || v.attempts[LeaseKey(id)] != nil {
			continue
		}
		v.change(LeaseKey(id), func(present []byte) ([]byte, error) { return present, nil }, func(a *attempt) {
			if a.round.State() != quorum.Chosen {
				return
			}
			w.note(a.round.Value(), v.clock.Boot)
			if v.over(w.read) {
				w.next = time.Time{}
			}
		})
	}
}
