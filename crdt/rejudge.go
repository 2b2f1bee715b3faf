package crdt

import "slices"

// Rejudge judges a folded change again after a removal. It reports whether the state is now as if
// the change had been folded under the current authority. For results it always is, since a winner
// is chosen before it is judged. For a revoked change of a spec it is not: the caller must fold
// that again, with everything that builds on it.
func (s *State) Rejudge(c Change, id ID) bool {
	sh := shapeOf(&c)
	refused, wait := s.permit(&c)
	switch {
	case wait || c.Level > s.level || sh.malformed != "" || (!sh.result && s.cfg.byMember(&c)): // it waits, or never had an effect
		return true
	case !sh.result:
		return refused == ""
	}
	sl := s.at(c.Object)
	if sl == nil {
		return true
	}
	defer s.trim()
	line, gen := sl.incarnation(c.Incarnation)
	if line == nil { // it waits, and is judged when it is folded
		return true
	}
	o, altered := *line.gens[gen], false
	o.results = slices.Clone(o.results)
	for i := range o.results {
		if g := &o.results[i]; g.change == id && g.refused != refused {
			g.refused, altered = refused, true
		}
	}
	if altered {
		line.gens[gen] = &o
		s.refresh(sl)
	}
	return true
}
