package text

import (
	"fmt"
	"strings"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

// History lists changes and their authors, latest first. It marks the current revision.
func (s Style) History(entries []*apiv1.HistoryEntry, withDiff bool) string {
	rows := [][]string{{"WHEN", "OBJECT", "REV", "AUTHOR", "CHANGE SET", "NOTE"}}
	for i := len(entries) - 1; i >= 0; i-- {
		rows = append(rows, s.historyRow(entries[i]))
	}

	var b strings.Builder
	for i, line := range s.tableRows(rows) {
		b.WriteString(line)
		if n := len(entries) - i; withDiff && i > 0 && n >= 0 {
			b.WriteString(indent(s.Diff(entries[n].GetDiff()), "    "))
		}
	}
	return b.String()
}

func (s Style) historyRow(e *apiv1.HistoryEntry) []string {
	rev := orNone(e.GetRev())
	if e.GetCurrent() {
		rev += " *"
	}

	notes := historyNotes(e)
	if e.GetChanges() != "" {
		notes = append(notes, "("+oneLine(e.GetChanges())+")")
	}
	if e.GetFailure() != "" {
		notes = append(notes, "(failed: "+oneLine(e.GetFailure())+")")
	}
	return []string{
		s.ago(e.GetTimeMs()), client.KeyOf(e.GetKey()).String(), rev, e.GetAuthor(), orNone(e.GetChangeSet()),
		strings.Join(notes, "; "),
	}
}

func historyNotes(e *apiv1.HistoryEntry) (notes []string) {
	if e.GetMessage() != "" {
		notes = append(notes, oneLine(e.GetMessage()))
	}
	if e.GetDeletes() {
		notes = append(notes, "(deleted)")
	}
	if len(e.GetSnapshots()) > 0 {
		notes = append(notes, "(snapshot of "+keyList(e.GetSnapshots())+")")
	}
	if e.GetRefused() != "" {
		notes = append(notes, "(refused: "+e.GetRefused()+")")
	}
	return notes
}

// oneLine shortens a text to its first and last line. Quoted output usually ends with the cause.
func oneLine(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	if len(lines) == 1 {
		return lines[0]
	}
	return lines[0] + " … " + lines[len(lines)-1]
}

// Event prints the result of a step on one line.
func (s Style) Event(e *apiv1.Event) string {
	line := fmt.Sprintf("%s  %-24s  %-10s  %-7s", s.clock(e.GetTimeMs()), client.KeyOf(e.GetKey()), e.GetStep(), e.GetPhase())
	var notes []string
	if e.GetMachine() != "" {
		notes = append(notes, "on "+e.GetMachine())
	}
	if e.GetTookMs() > 0 {
		notes = append(notes, "took "+Took(time.Duration(e.GetTookMs())*time.Millisecond))
	}
	if e.GetAttempt() > 1 {
		notes = append(notes, fmt.Sprintf("attempt %d", e.GetAttempt()))
	}
	line += "  " + strings.Join(notes, ", ")
	switch message := oneLine(e.GetMessage()); {
	case message == "":
	case e.GetPhase() == "done":
		line += ": " + message
	default:
		line += ": " + s.paint(sgrRed, message)
	}
	return strings.TrimRight(line, " ") + "\n"
}
