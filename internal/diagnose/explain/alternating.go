package explain

import (
	"fmt"
	"slices"

	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

// manyReverts is the number of edits from which a field goes back and forth.
const manyReverts = 3

// manyOwnReverts replaces it for one author. Pipelines may share a login, but a person may switch between blue and green.
const manyOwnReverts = 8

// alternatingEdits reports the first of some objects with a field that edits keep setting back.
func alternatingEdits(scene *lifecycle.Scene, related []engine.Seen) []finding.Finding {
	for _, s := range related {
		last, ok := lastChange(s)
		if !ok || last.creates {
			continue
		}

		revs := s.Folded.Revs()
		for _, field := range last.fields {
			reverts, authors := lastReverts(scene, writesOf(revs, field))
			if reverts < manyReverts || (len(authors) == 1 && reverts < manyOwnReverts) {
				continue
			}
			return []finding.Finding{{
				Object: last.key, Code: finding.EditsAlternate, Severity: finding.Notice,
				Sentence: fmt.Sprintf("%s of %s goes back and forth between two values: %s set it back %d times in a row",
					field, last.key, finding.List(authors), reverts),
				Remedy: finding.Run("If two pipelines or checkouts apply different specs, make them agree, or stop one; %s shows both.",
					fmt.Sprintf("peer history %s --diff", last.key)),
			}}
		}
	}
	return nil
}

// lastReverts counts the recent writes at the end of a list that each undo the one before. It also returns their authors, sorted.
func lastReverts(scene *lifecycle.Scene, writes []write) (count int, authors []string) {
	for i := len(writes) - 1; i >= 2; i-- {
		w := writes[i]
		if w.value != writes[i-2].value || w.value == writes[i-1].value || scene.Now.Sub(w.at) > recentChange {
			break
		}
		count, authors = count+1, append(authors, w.author)
	}
	slices.Sort(authors)
	return count, slices.Compact(authors)
}
