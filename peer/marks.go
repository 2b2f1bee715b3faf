package peer

import (
	"cmp"
	"maps"
	"slices"

	"starling.dev/starling/kinds/volume"
)

// A mark is a patch that records a volume's snapshot, or by which a rollback asks for other data. The same change set may also edit that
// volume, directly or through its owner.

func isMark(e Edit) bool {
	asksForData := e.Undo && e.Fields.Has(volume.FieldRequest)
	return e.Kind == EditPatch && volume.Is(e.Key) && (e.Fields.Has(volume.FieldSnapshot) || asksForData)
}

func cutMarks(edits []Edit) (marks, rest []Edit) {
	if !slices.ContainsFunc(edits, isMark) {
		return nil, edits
	}

	for _, e := range edits {
		if isMark(e) {
			marks = append(marks, e)
		} else {
			rest = append(rest, e)
		}
	}
	return marks, rest
}

// withMarks merges each mark with the other edit of its volume, and puts them first. So no peer knows of a workload's restore
// before it knows what that waits for.
func withMarks(marks, edits []Edit) []Edit {
	if len(marks) == 0 {
		return edits
	}

	var first []Edit
	rest := slices.Clone(edits)
	for _, mark := range marks {
		i := slices.IndexFunc(rest, func(e Edit) bool { return e.Key == mark.Key })
		switch {
		case i < 0:
			first = append(first, mark)
		case rest[i].Kind == EditApply || rest[i].Kind == EditPatch:
			merged := rest[i]
			merged.Fields, merged.Base = merged.Fields.Clone(), cmp.Or(merged.Base, mark.Base)
			maps.Copy(merged.Fields, mark.Fields)
			first, rest = append(first, merged), slices.Delete(rest, i, i+1)
		}
	}
	return append(first, rest...)
}
