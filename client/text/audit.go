package text

import (
	"slices"
	"strings"
	"time"
	"unicode"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

// Audit returns the audit trail as a table, latest first, with times in UTC.
func (s Style) Audit(entries []*apiv1.HistoryEntry) string {
	rows := [][]string{{"TIME", "AUTHOR", "FROM", "VIA", "ACTION", "OBJECT", "NOTE"}}
	for _, e := range slices.Backward(entries) {
		object, notes := "", historyNotes(e)
		if e.GetKey() != nil {
			object = client.KeyOf(e.GetKey()).String()
		}
		if e.GetRev() != "" {
			notes = slices.Insert(notes, 0, "revision "+e.GetRev())
		}

		row := []string{
			time.UnixMilli(e.GetTimeMs()).UTC().Format(time.RFC3339), e.GetAuthor(), orNone(e.GetFrom()), orNone(e.GetVia()),
			e.GetAction(), orNone(object), strings.Join(notes, "; "),
		}
		for i, cell := range row {
			row[i] = strings.Map(printable, cell)
		}
		rows = append(rows, row)
	}
	return s.Table(rows)
}

// printable replaces control characters, with which a note could hide or forge lines on a terminal.
func printable(r rune) rune {
	if unicode.IsPrint(r) {
		return r
	}
	return '?'
}
