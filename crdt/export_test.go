package crdt

import "slices"

// Refused returns the refused changes to a name that are not revisions, latest first: at most 32, and
// each refused result that won its step. [Object.Revs] includes refused revisions.
func (s *State) Refused(ref Ref) []Refusal {
	sl := s.at(ref)
	if sl == nil {
		return nil
	}
	refusals := sl.refused()
	for _, o := range sl.incarnations() {
		for _, g := range o.results {
			if g.refused != "" {
				author := loopPrefix + s.cfg.StepOwner(ref.Kind, g.step)
				refusals = append(refusals, Refusal{g.change, author, g.stamp, g.refused})
			}
		}
	}
	slices.SortFunc(refusals, Refusal.compare)
	return refusals
}

// Level returns the level at which changes are folded.
func (s *State) Level() uint32 { return s.level }

// SetLevel raises the level and folds the changes that waited for it. It returns the names of their objects.
func (s *State) SetLevel(level uint32) []Ref {
	s.level = max(s.level, level)
	return s.again(forLevel)
}
