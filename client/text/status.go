package text

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

// Status prints the state of one object: its tree of steps, its images and its conflicts.
func (s Style) Status(o *apiv1.ObjectState) string { return s.AppStatus(o, nil) }

// AppStatus is like [Style.Status], with the state, images, URLs and pods of the object's summary before the steps. That may be nil.
func (s Style) AppStatus(o *apiv1.ObjectState, app *apiv1.Summary) string {
	var b strings.Builder
	b.WriteString(s.headline(o) + appFacts(app))
	b.WriteString(s.findings(slices.DeleteFunc(slices.Clone(o.GetFindings()), isConflict), false))
	b.WriteString(s.podTable(app))

	tree, others := treeOf(o.GetGoal(), o.GetSteps())
	rows := [][]string{{"STEP", "STATE", "MACHINE", "WAITED", "WORKED", "TRIES", ""}}
	for _, t := range tree {
		rows = append(rows, s.stepRow(t.prefix, t.step))
	}
	for _, st := range others {
		if st.GetState() != "idle" {
			rows = append(rows, s.stepRow("", st))
		}
	}
	b.WriteString("\n" + s.Table(rows))
	b.WriteString(imagesOf(o.GetObject()))
	for _, c := range o.GetObject().GetConflicts() {
		fmt.Fprintf(&b, "\n%s: %s\n", s.paint(sgrRed, "conflict in "+c.GetPath()), strings.Join(c.GetSides(), ", "))
		if c.GetPath() != "name" && c.GetPath() != "spec" { // those have sentences, not values
			b.WriteString("  the first value is in force\n")
		}
	}
	return b.String()
}

// imagesOf lists the image that each container of a pod runs, because a tag can refer to different images over time.
func imagesOf(o *apiv1.Object) string {
	var b strings.Builder
	fields, status := api.Fields(o.GetFields()), api.Fields(o.GetStatus())
	for _, name := range status.Keys("status.images") {
		fmt.Fprintf(&b, "\nimage of %s: %s, %s", name, fields.String("spec.containers."+name+".image"), shortDigest(status.String("status.images."+name)))
	}
	if b.Len() > 0 {
		b.WriteByte('\n')
	}
	return b.String()
}

func (s Style) headline(o *apiv1.ObjectState) string {
	obj := o.GetObject()
	name := s.paint(sgrBold, client.KeyOf(obj.GetKey()).String())
	line := fmt.Sprintf("%s revision %s: %s", name, orNone(obj.GetRev()), s.verdict(obj.GetVerdict()))
	if phase := phaseOf(o); phase != obj.GetVerdict() {
		line += ", " + phase
	}
	if m := machineOf(obj); m != "" {
		line += " on " + m
	}
	if a := api.Fields(obj.GetStatus()).String("status.address"); a != "" {
		line += ", " + a
	}
	line += fmt.Sprintf("\ngoal %s; created %s", goal(o), s.ago(obj.GetCreatedMs()))
	if obj.GetCreator() != "" {
		line += " by " + obj.GetCreator()
	}
	return line + "\n"
}

// Watched prints the state of an object on one line, for watches.
func (s Style) Watched(o *apiv1.ObjectState) string {
	obj := o.GetObject()
	line := s.clock(s.Now.UnixMilli()) + " " + client.KeyOf(obj.GetKey()).String()
	if o.GetGone() {
		return line + " gone\n"
	}
	line += fmt.Sprintf(" revision %s: %s, %s", orNone(obj.GetRev()), s.verdict(obj.GetVerdict()), obj.GetPhase())
	if m := machineOf(obj); m != "" {
		line += " on " + m
	}
	return line + "\n"
}

// goal returns the object's goal. Until the object reaches it, goal adds how it was switched there.
func goal(o *apiv1.ObjectState) string {
	text, f := o.GetGoal(), api.Fields(o.GetObject().GetFields())
	if o.GetObject().GetVerdict() == "converged" {
		return text
	}
	if f.String("lifecycle.mode") == "irreversible" {
		text += ", irreversibly"
	}
	if from := f.String("lifecycle.from"); from != "" {
		text += ", from " + from
	}
	return text
}

// marks are the symbols before steps, each one character wide.
var marks = map[string]string{
	"done": "✓", "running": "▶", "ready": "▷", "waiting": "·", "retrying": "↻", "blocked": "✗", "undoing": "↩", "idle": "-",
}

func (s Style) stepRow(prefix string, st *apiv1.StepStatus) []string {
	row := []string{prefix + marks[st.GetState()] + " " + st.GetStep(), st.GetState(), st.GetMachine(), "", "", "", s.stepNote(st)}
	if st.GetTarget() {
		return row
	}
	if st.GetStartedMs() > 0 {
		row[3] = tookMs(waited(st))
		row[4] = s.worked(st)
	}
	if st.GetAttempt() > 0 {
		row[5] = strconv.FormatUint(st.GetAttempt(), 10)
	}
	return row
}

func waited(st *apiv1.StepStatus) int64 { return st.GetStartedMs() - dueMs(st) }

// worked returns how long the last attempt took, or has taken so far.
func (s Style) worked(st *apiv1.StepStatus) string {
	if st.GetFinishedMs() >= st.GetStartedMs() {
		return tookMs(st.GetFinishedMs() - st.GetStartedMs())
	}
	return Took(s.Now.Sub(time.UnixMilli(st.GetStartedMs()))) + " so far"
}

// stepNote describes what is notable about a step's state.
func (s Style) stepNote(st *apiv1.StepStatus) string {
	var notes []string
	switch st.GetState() {
	case "done":
		if st.GetSinceMs() > 0 {
			notes = append(notes, s.ago(st.GetSinceMs()))
		}
	case "waiting":
		notes = append(notes, "for "+orNone(st.GetWaitsFor()))
	case "running":
		if st.GetUntilMs() > 0 {
			notes = append(notes, "until "+s.clock(st.GetUntilMs()))
		} else { // it continues while it makes progress
			notes = append(notes, "since "+s.clock(st.GetSinceMs()))
		}
	case "retrying":
		notes = append(notes, s.retryNote(st))
	}
	if st.GetDirty() && st.GetState() != "done" {
		notes = append(notes, "its result is out of date")
	}
	if st.GetMessage() != "" {
		notes = append(notes, oneLine(st.GetMessage()))
	}
	return strings.Join(notes, "; ")
}

// retryNote says when a failed step is retried. A step that hasn't failed itself waits for failed children,
// until its deadline.
func (s Style) retryNote(st *apiv1.StepStatus) string {
	if st.GetFailures() == 0 {
		return "for " + orNone(st.GetWaitsFor()) + ", until " + s.clock(st.GetUntilMs())
	}
	return fmt.Sprintf("again %s, failed %s", s.until(st.GetUntilMs()), times(st.GetFailures()))
}

func times(n uint32) string {
	if n == 1 {
		return "once"
	}
	return fmt.Sprintf("%d times in a row", n)
}
