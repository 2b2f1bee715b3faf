package explain

import (
	"cmp"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle/finding"
)

// maxReported limits one member's findings about one shared object, since an object shows only its first findings.
const maxReported = 3

// limitReported returns an object's findings with only the worst [finding.Reported] ones of each member, and without those that another
// finding confirms. The object's kind has seen all observations before, since it may need one for each pod.
func limitReported(key api.Key, list []finding.Finding) (kept []finding.Finding) {
	if !slices.ContainsFunc(list, finding.Finding.IsReported) {
		return list
	}

	type about struct {
		object api.Key
		text   string
	}
	confirmed, said := map[about]finding.Severity{}, map[about]int{} // by code, and by member
	for _, f := range list {
		if code := (about{cmp.Or(f.Object, key), f.Code}); !f.IsReported() {
			confirmed[code] = max(confirmed[code], f.Severity)
		}
	}

	slices.SortStableFunc(list, func(a, b finding.Finding) int { return cmp.Compare(b.Severity, a.Severity) })
	for _, f := range list {
		if object := cmp.Or(f.Object, key); f.IsReported() {
			if confirmed[about{object, f.Code}] >= f.Severity || said[about{object, f.Machine}] == maxReported {
				continue
			}
			said[about{object, f.Machine}]++
		}
		kept = append(kept, f)
	}
	return kept
}
