package text

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

// Losses says what would happen if machines died.
func (s Style) Losses(list []*apiv1.Loss) string {
	var parts []string
	for _, l := range list {
		parts = append(parts, s.loss(l))
	}
	return strings.Join(parts, "\n")
}

func (s Style) loss(l *apiv1.Loss) string {
	name, verdict, majority := l.GetName(), s.paint(sgrGreen, "everything comes back"), "a majority"
	if machines := strings.Join(l.GetMachines(), ", "); machines != name {
		name += " (" + machines + ")"
	}
	if !l.GetSurvives() {
		verdict = s.paint(sgrRed, "not everything comes back")
	}
	if l.GetVotersLeft() <= l.GetVoters()/2 {
		majority = "no majority: no pod moves, and no job starts"
	}

	heading := fmt.Sprintf("Without %s, %s\n", name, verdict)
	voters := fmt.Sprintf("  %d of %d voters remain, which is %s\n", l.GetVotersLeft(), l.GetVoters(), majority)
	return heading + voters + s.indentedTable(lossRows(l.GetStatements()))
}

// lossRows has one row for the pods of a workload that fare alike.
func lossRows(statements []*apiv1.LossStatement) (rows [][]string) {
	index, pods := map[string]int{}, map[string]int{}
	for _, st := range statements {
		subject, outcome := cmp.Or(st.GetSubject(), client.KeyOf(st.GetKey()).String()), lossOutcome(st)
		group := cmp.Or(st.GetParent(), subject) + "\n" + outcome
		if pods[group]++; pods[group] == 1 {
			index[group], rows = len(rows), append(rows, []string{subject, outcome})
		} else {
			rows[index[group]][0] = fmt.Sprintf("%d pods of %s", pods[group], st.GetParent())
		}
	}
	return rows
}

// fateWords has the words of the fates whose names alone would not do.
var fateWords = map[string]string{
	"nowhere": "fits nowhere", "contested": "may not come back", "moves": "may move", "only there": "exists only there",
}

func lossOutcome(st *apiv1.LossStatement) string {
	text := cmp.Or(fateWords[st.GetFate()], st.GetFate())
	if st.GetAfterMs() > 0 {
		after := time.Duration(st.GetAfterMs()) * time.Millisecond
		text += " after about " + api.FormatDuration(max(after.Round(time.Second), time.Second))
	}
	if st.GetWhy() != "" {
		text += ": " + st.GetWhy()
	}

	seconds := (st.GetLostMs() + 999) / 1000
	switch {
	case st.GetCopy() == "":
	case seconds == 0 && st.GetFate() == "waits":
		text += fmt.Sprintf("; recovering from the copy on %s would lose no writes", st.GetCopy())
	case seconds == 0:
		text += fmt.Sprintf("; the copy on %s is in sync, so no write is lost", st.GetCopy())
	case st.GetFate() == "waits":
		text += fmt.Sprintf("; recovering from the copy on %s would lose %d s of writes", st.GetCopy(), seconds)
	default:
		text += fmt.Sprintf("; the copy on %s lacks %d s of writes", st.GetCopy(), seconds)
	}
	return text
}
