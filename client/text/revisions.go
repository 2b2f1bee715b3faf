package text

import (
	"fmt"
	"slices"
	"strings"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

// Revisions prints the revisions of a project, latest first. With withDiff, the changed fields of each object follow.
func (s Style) Revisions(revisions []*apiv1.Revision, withDiff bool) string {
	latestFirst := slices.Clone(revisions)
	slices.Reverse(latestFirst)
	rows := [][]string{{"REV", "WHEN", "AUTHOR", "COMMIT", "CHANGE SET", "OUTCOME", "NOTE"}}
	for _, r := range latestFirst {
		rows = append(rows, s.revisionRow(r))
	}

	lines := s.tableRows(rows)
	var b strings.Builder
	b.WriteString(lines[0])
	for i, r := range latestFirst {
		b.WriteString(lines[i+1])
		if r.GetFailure() != "" {
			fmt.Fprintf(&b, "    %s\n", Visible(oneLine(r.GetFailure())))
		}
		for _, e := range r.GetChanges() {
			if withDiff {
				b.WriteString(s.objectDiff(e))
			}
		}
	}
	return b.String()
}

func (s Style) objectDiff(e *apiv1.HistoryEntry) string {
	if e.GetDeletes() {
		return fmt.Sprintf("    %s deleted\n", client.KeyOf(e.GetKey()))
	}
	return fmt.Sprintf("    %s\n%s", client.KeyOf(e.GetKey()), indent(s.Diff(e.GetDiff()), "      "))
}

func (s Style) revisionRow(r *apiv1.Revision) []string {
	number := fmt.Sprint(r.GetNumber())
	if r.GetNewest() {
		number += " *"
	}

	var names []string
	var hasSnapshots bool
	for _, e := range r.GetChanges() {
		names, hasSnapshots = append(names, e.GetKey().GetName()), hasSnapshots || len(e.GetSnapshots()) > 0
	}
	slices.Sort(names)
	note := strings.TrimSpace(fmt.Sprintf("%s (%s)", oneLine(r.GetMessage()), strings.Join(slices.Compact(names), ", ")))
	if hasSnapshots {
		note += ", after snapshots"
	}
	return []string{number, s.ago(r.GetTimeMs()), r.GetAuthor(), orNone(r.GetCommit()), r.GetChangeSet(), r.GetOutcome(), note}
}
