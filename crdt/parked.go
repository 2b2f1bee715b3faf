package crdt

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
)

// Some changes wait forever: for example, a removed machine wrote about an object that was
// collected since. Such changes are parked, so that they take no room from others. Only the place
// of each in the log is kept, in memory and in checkpoints. It is read again when the change that
// it waits for arrives.

// Entry is a place in a log.
type Entry struct {
	Actor ActorID
	Seq   uint64
}

func (e Entry) compare(o Entry) int {
	return cmp.Or(e.Actor.Compare(o.Actor), cmp.Compare(e.Seq, o.Seq))
}

// Park replaces the changes that wait for other changes by their places in the log, once they take
// half of the room. All applied changes must be in the log that Config.Recall reads.
func (s *State) Park() {
	s.room.shrink()
	if s.cfg.Recall == nil || len(s.room.byID) <= s.room.limit/2 {
		return
	}
	for missing, waiters := range s.room.on { // the order doesn't matter, since each has its own key
		if missing.IsZero() {
			continue
		}
		for _, w := range waiters {
			s.room.parked[missing] = append(s.room.parked[missing], Entry{w.change.At.Actor, w.change.At.Seq})
			delete(s.room.byID, w.id)
			if sl := s.at(w.change.Object); sl != nil {
				s.discard(sl)
			}
		}
		delete(s.room.on, missing)
	}
	s.trim()
}

// shrink replaces maps that have become nearly empty, since a map never frees memory.
func (r *room) shrink() {
	n := len(r.byID) + len(r.parked)
	if r.peak = max(r.peak, n); r.peak > 1024+4*n {
		r.byID, r.on, r.parked, r.peak = maps.Collect(maps.All(r.byID)), maps.Collect(maps.All(r.on)), maps.Collect(maps.All(r.parked)), n
	}
}

// take removes and returns the changes that wait for another one, parked ones included.
func (s *State) take(missing ID) []*waiter {
	waiters, entries := s.room.take(missing), s.room.parked[missing]
	delete(s.room.parked, missing)
	slices.SortFunc(entries, Entry.compare)
	for _, e := range entries {
		change, id, err := s.cfg.Recall(e)
		if err != nil {
			panic(&Unreadable{Err: fmt.Errorf("entry %d of actor %s, which waited: %w", e.Seq, e.Actor, err)})
		}
		why := forParent
		if missing == change.Incarnation {
			why = forIncarnation
		}
		waiters = append(waiters, &waiter{change, id, waits(why, missing)})
	}
	return waiters
}

// unpark forgets a change if it is parked.
func (r *room) unpark(c *Change) {
	at := Entry{c.At.Actor, c.At.Seq}
	for _, missing := range append([]ID{c.Incarnation}, c.Parents...) {
		rest := slices.DeleteFunc(r.parked[missing], func(e Entry) bool { return e == at })
		if r.parked[missing] = rest; len(rest) == 0 {
			delete(r.parked, missing)
		}
	}
}

// parkedRecord is a checkpoint's record of the parked changes that wait for one change.
type parkedRecord struct {
	missing ID
	entries []Entry
}

func (r *room) parkedRecords() (all []parkedRecord) {
	for _, missing := range slices.SortedFunc(maps.Keys(r.parked), ID.Compare) {
		all = append(all, parkedRecord{missing, slices.Clone(r.parked[missing])})
	}
	return all
}

func (p *parkedRecord) append(b []byte) []byte {
	b = append(b, p.missing[:]...)
	for _, e := range p.entries {
		b = binary.BigEndian.AppendUint64(append(b, e.Actor[:]...), e.Seq)
	}
	return b
}

func (r *reader) parked() (p parkedRecord) {
	p.missing = r.id("the missing change")
	for r.err == nil && r.rest != "" {
		p.entries = append(p.entries, Entry{r.actor("actor of what waits"), r.uint64("entry that waits")})
	}
	return p
}
