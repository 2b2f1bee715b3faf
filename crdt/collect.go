package crdt

import (
	"slices"
)

// A deleted incarnation that a loop created is collected by compacting its creation (see
// [Compacted]). Changes that name the incarnation then have no effect: they wait for a creation
// that never comes, and their machines may compact them as well. The order matters. If the deletion
// were compacted while the creation still has its effect, the incarnation would come back to life.
// So a statement that covers the rest presumes the one that covers the creation ([Presumed]).

// Ended reports whether an incarnation may be collected, as far as the fold knows. It must be
// deleted, a loop must have created it and own its spec, so that no edit revives it, and no person
// may have changed it. latest is the latest time in its history, as when reads it from the stamps.
func (s *State) Ended(ref Ref, created ID, when func(stamp uint64) uint64) (latest uint64, ended bool) {
	sl := s.at(ref)
	if sl == nil {
		return 0, false
	}
	defer s.trim()
	line, gen := sl.incarnation(created)
	if line == nil || gen != 0 || !s.loops(line) {
		return 0, false
	}
	for _, n := range line.nodes {
		if isPerson(n.author) {
			return 0, false
		}
		latest = max(latest, when(n.stamp))
	}
	for _, o := range line.gens {
		if o.live() {
			return 0, false
		}
		for _, g := range o.results {
			latest = max(latest, when(g.stamp))
		}
	}
	return latest, true
}

// loops reports whether a loop created the incarnation and owns its spec.
func (s *State) loops(line *lineage) bool {
	root := line.root()
	return root.counts() && s.specOwner(line.gens[0].ref.Kind, root.author) != ""
}

// Collect removes an incarnation whose creation is compacted, provided that a loop owns it. The
// state is then the same as without the changes that name it. Collect reports whether it removed anything.
func (s *State) Collect(ref Ref, created ID) bool {
	sl := s.at(ref)
	if sl == nil {
		return false
	}
	before := len(sl.lines)
	sl.lines = slices.DeleteFunc(sl.lines, func(l *lineage) bool { return l.root().id == created && s.loops(l) })
	if len(sl.lines) == before {
		s.trim()
		return false
	}
	s.refresh(sl)
	s.discard(sl)
	s.trim()
	return true
}

// Void reports whether a compacted change has no effect on the state because its incarnation is
// unknown, or its level too high. If the change waits, Void drops it. The change's place must be set.
func (s *State) Void(c Change, id ID) bool {
	if c.Level > s.level {
		s.room.drop(id)
		return true
	}
	if sh := shapeOf(&c); c.Incarnation.IsZero() || sh.malformed != "" || (!sh.result && s.cfg.byMember(&c)) {
		return false
	}
	if sl := s.at(c.Object); sl != nil {
		defer s.trim()
		if line, _ := sl.incarnation(c.Incarnation); line != nil {
			return false
		}
		defer s.discard(sl)
	}
	s.room.drop(id)
	s.room.unpark(&c)
	return true
}

// Abandon drops the changes that wait for a compacted change, since that never comes. It reports
// whether there were any.
func (s *State) Abandon(id ID) bool {
	waiters, parked := s.room.take(id), len(s.room.parked[id])
	delete(s.room.parked, id)
	for _, w := range waiters {
		if sl := s.at(w.change.Object); sl != nil {
			s.discard(sl)
		}
	}
	s.trim()
	return len(waiters)+parked > 0
}

// drop removes a waiting change.
func (r *room) drop(id ID) {
	w := r.byID[id]
	if w == nil {
		return
	}
	delete(r.byID, id)
	rest := slices.DeleteFunc(r.on[w.verdict.missing], func(o *waiter) bool { return o == w })
	if r.on[w.verdict.missing] = rest; len(rest) == 0 {
		delete(r.on, w.verdict.missing)
	}
}

// discard removes a slot that holds nothing any more.
func (s *State) discard(sl *slot) {
	if sl.discarded || len(sl.lines) > 0 || len(sl.refusals) > 0 {
		return
	}
	s.forget(sl)
	if sl.hash != nil && !sl.hash.IsZero() {
		s.sum.remove(*sl.hash)
		s.count--
		*sl.hash = ID{}
	}
	sl.discarded = true
	if sl.listed {
		s.kinds[sl.ref.Kind].noteDiscarded()
	}
	delete(s.slots, sl.ref)

	if len(s.dirty) > 2*len(s.slots) { // Hash may never be called again
		s.dirty = slices.DeleteFunc(s.dirty, func(sl *slot) bool { return sl.discarded })
	}
}
