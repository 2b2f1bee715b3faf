package explain

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
)

// withoutRepeats keeps only the latest of the notices about a workload's ended containers that differ only in times, numbers and IDs.
// Each kept run of a job has one. The latest run comes first.
func withoutRepeats(e *Explainer, list []finding.Finding) (kept []finding.Finding) {
	type entry struct {
		index int // in kept
		ended time.Time
	}
	latest := map[string]entry{} // by gist

	for _, f := range list {
		gist, ended := gistOf(e, f)
		switch earlier, repeats := latest[gist]; {
		case gist == "" || !repeats:
			latest[gist] = entry{len(kept), ended}
			kept = append(kept, f)
		case !ended.Before(earlier.ended):
			latest[gist] = entry{earlier.index, ended}
			kept[earlier.index] = f
		}
	}

	delete(latest, "") // the other findings keep their places
	places := slices.SortedFunc(maps.Values(latest), func(a, b entry) int { return cmp.Compare(a.index, b.index) })
	byAge := slices.SortedStableFunc(slices.Values(places), func(a, b entry) int { return b.ended.Compare(a.ended) })
	sorted := slices.Clone(kept)
	for i, place := range places {
		sorted[place.index] = kept[byAge[i].index]
	}
	return sorted
}

// gistOf returns the part of a notice about an ended container that other runs share, and when that ended. It is "" for other findings.
func gistOf(e *Explainer, f finding.Finding) (gist string, ended time.Time) {
	container := f.Figures["container"]
	s, ok := e.see(f.Object)
	if !ok || container == "" || f.Severity > finding.Notice {
		return "", ended
	}
	result := s.Object.Results["container"]
	if !result.Outputs.Has(api.Child("status.containers", container) + ".exit") {
		return "", ended
	}

	words := strings.FieldsFunc(strings.TrimPrefix(f.Sentence, f.Object.String()), func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r)
	})
	words = slices.DeleteFunc(words, func(w string) bool { return strings.ContainsFunc(w, unicode.IsDigit) })
	return strings.Join(append(words, OwnerOf(s).String(), container), " "), result.Finished
}
