package finding

import (
	"maps"
	"slices"
)

// Confirmed returns evidence as a finding that every answer shows.
//
// Deprecated: Set the finding's Layer.
func (f Finding) Confirmed() Finding {
	f.Layer, f.Figures = Harm, maps.Clone(f.Figures)
	delete(f.Figures, "evidence")
	delete(f.Figures, "layer")
	return f
}

// HasCauseOf reports whether a finding explains the symptom of another one, on whichever object.
//
// Deprecated: A finding's Root has its cause.
func (f Finding) HasCauseOf(effect Finding) bool { return f.Explains&effect.Symptom != 0 }

// LikelyCause returns the first finding that explains the symptom of this one. beside holds the findings of the same object, and
// behind those of the objects that do the failing work.
//
// Deprecated: A finding's Root has its cause.
func (f Finding) LikelyCause(beside, behind []Finding) (Finding, bool) {
	for _, c := range slices.Concat(beside, behind) {
		if c.HasCauseOf(f) && !c.IsReported() {
			return c, true
		}
	}
	return Finding{}, false
}
