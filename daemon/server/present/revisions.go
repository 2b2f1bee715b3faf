package present

import (
	"encoding/hex"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/projects"
)

// Revisions returns the revisions of a project with their outcomes, and with their changes among the entries of its history. It leaves
// out those of which there is no entry.
func Revisions(revisions []projects.Revision, outcomes []projects.Outcome, entries []*apiv1.HistoryEntry) (list []*apiv1.Revision) {
	byChange := map[string]*apiv1.HistoryEntry{}
	for _, e := range entries {
		byChange[e.GetChange()] = e
	}

	for i, r := range revisions {
		out := &apiv1.Revision{
			Number: uint32(i + 1), ChangeSet: r.Set, Author: r.Parts[0].Author, TimeMs: r.Time().UnixMilli(), Message: r.Parts[0].Message,
			Commit: outcomes[i].Commit, Outcome: string(outcomes[i].State), Failure: outcomes[i].Failure, Newest: i == len(revisions)-1,
		}
		for _, p := range r.Parts {
			if e := byChange[hex.EncodeToString(p.Change[:])]; e != nil {
				out.Changes = append(out.Changes, e)
			}
		}
		if len(out.Changes) > 0 {
			list = append(list, out)
		}
	}
	return list
}
