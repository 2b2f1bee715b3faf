package api

import (
	"slices"
	"strings"
)

// FieldDiff is one field that differs. Old or New is empty if the field is absent; no canonical value is
// empty.
type FieldDiff struct {
	Path, Old, New string
}

// Diff returns the fields that differ, sorted by path.
func Diff(old, new Fields) []FieldDiff {
	var edits []FieldDiff
	for path, v := range old {
		if new[path] != v {
			edits = append(edits, FieldDiff{Path: path, Old: v, New: new[path]})
		}
	}
	for path, v := range new {
		if _, ok := old[path]; !ok {
			edits = append(edits, FieldDiff{Path: path, New: v})
		}
	}
	slices.SortFunc(edits, func(a, b FieldDiff) int { return strings.Compare(a.Path, b.Path) })
	return edits
}

// EditsForApply returns the edits that turn current into wanted. An apply states the whole spec, so
// it unsets every field of the spec that it does not name. It changes only those fields of the
// lifecycle that it names, since other commands set the target and the restart counter. It never
// changes fields that loops own.
func EditsForApply(current, wanted Fields) []FieldDiff {
	return slices.DeleteFunc(Diff(current, wanted), func(e FieldDiff) bool {
		if Below(e.Path, "spec") {
			return false
		}
		return !Below(e.Path, "lifecycle") || e.New == ""
	})
}
