package text

import (
	"encoding/json"
	"fmt"
	"strings"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds"
)

// Plan prints what a change set would do to each object.
func (s Style) Plan(p *apiv1.PlanResponse) string {
	var parts []string
	for _, o := range p.GetObjects() {
		parts = append(parts, s.objectPlan(o))
	}
	if len(p.GetSnapshots()) > 0 {
		parts = append(parts, Snapshots(p.GetSnapshots()))
	}
	return strings.Join(parts, "\n")
}

func (s Style) objectPlan(o *apiv1.ObjectPlan) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s\n", client.KeyOf(o.GetKey()), s.paint(sgrBold, o.GetResult()))
	if o.GetResult() == "unchanged" {
		return b.String()
	}
	b.WriteString(indent(s.Diff(o.GetDiff()), "  "))
	b.WriteString(s.planSteps(o))
	if place := placeOf(o); place != "" {
		fmt.Fprintf(&b, "  %s\n", place)
	}
	for _, what := range o.GetConcerns() {
		fmt.Fprintf(&b, "  %s\n", what)
	}
	if o.GetGap() != "" {
		fmt.Fprintf(&b, "  %s\n", o.GetGap())
	}
	return b.String()
}

// Diff lists fields with their old and new values.
func (s Style) Diff(diff []*apiv1.FieldDiff) string {
	var b strings.Builder
	for _, d := range diff {
		switch before, after := linesOf(d.GetOld()), linesOf(d.GetNew()); {
		case len(before) > 1 && len(after) > 1:
			b.WriteString(s.lineDiff(d.GetPath(), before, after))
		case d.GetOld() == "":
			fmt.Fprintln(&b, s.paint(sgrGreen, "+ "+d.GetPath()+": "+d.GetNew()))
		case d.GetNew() == "":
			fmt.Fprintln(&b, s.paint(sgrRed, "- "+d.GetPath()+": "+d.GetOld()))
		default:
			fmt.Fprintln(&b, s.paint(sgrYellow, "~ "+d.GetPath()+": "+d.GetOld()+" -> "+d.GetNew()))
		}
	}
	return b.String()
}

// linesOf returns the lines of a field's value, if it is a string.
func linesOf(value string) []string {
	var text string
	if json.Unmarshal([]byte(value), &text) != nil {
		return nil
	}
	return strings.Split(text, "\n")
}

// lineDiff shows two texts from the first to the last line in which they differ.
func (s Style) lineDiff(path string, before, after []string) string {
	first := 1
	for len(before) > 0 && len(after) > 0 && before[0] == after[0] {
		before, after, first = before[1:], after[1:], first+1
	}
	for len(before) > 0 && len(after) > 0 && before[len(before)-1] == after[len(after)-1] {
		before, after = before[:len(before)-1], after[:len(after)-1]
	}
	var b strings.Builder
	fmt.Fprintln(&b, s.paint(sgrYellow, fmt.Sprintf("~ %s, from line %d:", path, first)))
	for _, line := range before {
		fmt.Fprintln(&b, s.paint(sgrRed, fmt.Sprintf("  - %q", line)))
	}
	for _, line := range after {
		fmt.Fprintln(&b, s.paint(sgrGreen, fmt.Sprintf("  + %q", line)))
	}
	return b.String()
}

// planSteps lists the steps that would run, one per line, and those that stay on a single line.
func (s Style) planSteps(o *apiv1.ObjectPlan) string {
	// The machine of a parent's step only decides, and is not where the pods run. Scripts may match it.
	hidesMachine := s.Width > 0 && kinds.Catalog().Table(o.GetKey().GetKind()).Children != ""

	var rows [][]string
	var stay []string
	for _, st := range o.GetSteps() {
		if st.GetAction() == "stay" {
			stay = append(stay, st.GetStep())
			continue
		}
		where := ""
		if st.GetMachine() != "" && !hidesMachine {
			where = "on " + st.GetMachine()
		}
		rows = append(rows, []string{st.GetAction(), st.GetStep(), where, reason(st)})
	}
	if len(stay) > 0 {
		rows = append(rows, []string{"stay", strings.Join(stay, ", ")}) // the last cell doesn't widen its column
	}
	return s.indentedTable(rows)
}

func reason(st *apiv1.PlanStep) string {
	switch {
	case st.GetBlocked() != "":
		return "would wait: " + st.GetBlocked()
	case len(st.GetBecause()) > 0 && st.GetAction() == "rerun":
		return "because of " + strings.Join(st.GetBecause(), ", ")
	}
	return ""
}

func placeOf(o *apiv1.ObjectPlan) string {
	if kinds.Catalog().Table(o.GetKey().GetKind()).IsMachine {
		return ""
	}
	switch {
	case o.GetFromMachine() == "" || o.GetFromMachine() != o.GetToMachine():
		return "" // the gap says it
	case o.GetAddress() != "":
		return fmt.Sprintf("it stays on %s with its address %s", o.GetFromMachine(), o.GetAddress())
	}
	return "it stays on " + o.GetFromMachine()
}
